/* A ring buffer for one direction of a stream. Bytes are addressed by their offset from the start of the stream. */
#ifndef PLUMPOS_RING_H
#define PLUMPOS_RING_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct ring {
	uint64_t base; /* offset of the oldest buffered byte */
	uint64_t end;  /* offset after the newest byte */
	unsigned char *bytes;
	size_t size;   /* a power of two */
};

static inline size_t ring_used(const struct ring *ring)
{
	return (size_t)(ring->end - ring->base);
}

static inline size_t ring_space(const struct ring *ring)
{
	return ring->size - ring_used(ring);
}

/*
 * ring_read reads into the contiguous free space. ring_write drops the bytes that it wrote, and uses a single system
 * call because other processes may write to the same file.
 */
ssize_t ring_read(struct ring *ring, int fd);
ssize_t ring_write(struct ring *ring, int fd, size_t max);

/* Appends the new part of bytes that start at `offset`. Returns -1 if that leaves a gap or they do not fit. */
int ring_put(struct ring *ring, uint64_t offset, const unsigned char *bytes, size_t length);

/* Points `bytes` at the contiguous data from `offset` on, and returns its length. */
size_t ring_peek(const struct ring *ring, uint64_t offset, const unsigned char **bytes);

/* Copies up to `max` bytes from `offset` on, and returns their count. */
size_t ring_copy(const struct ring *ring, uint64_t offset, unsigned char *bytes, size_t max);

/* Drops everything before `offset`. Returns -1 if `offset` is beyond the end. */
int ring_drop(struct ring *ring, uint64_t offset);

#endif
