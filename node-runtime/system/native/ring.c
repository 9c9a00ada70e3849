/* A ring buffer that is addressed by stream offsets. */
#define _GNU_SOURCE
#include "ring.h"

#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static size_t contiguous_length(const struct ring *ring, uint64_t offset, size_t length)
{
	size_t until_wrap = ring->size - (offset & (ring->size - 1));
	return length < until_wrap ? length : until_wrap;
}

static unsigned char *byte_at(const struct ring *ring, uint64_t offset)
{
	return ring->bytes + (offset & (ring->size - 1));
}

ssize_t ring_read(struct ring *ring, int fd)
{
	ssize_t n = read(fd, byte_at(ring, ring->end), contiguous_length(ring, ring->end, ring_space(ring)));
	if (n > 0)
		ring->end += (uint64_t)n;
	return n;
}

/* Shortens `length` to end after the last newline in the first `length` bytes, if there is one. */
static size_t whole_lines(const struct ring *ring, size_t length)
{
	size_t first = contiguous_length(ring, ring->base, length);
	const unsigned char *from = byte_at(ring, ring->base), *last = memrchr(ring->bytes, '\n', length - first);
	if (last != NULL)
		return first + (size_t)(last - ring->bytes) + 1;
	last = memrchr(from, '\n', first);
	return last == NULL ? length : (size_t)(last - from) + 1;
}

ssize_t ring_write(struct ring *ring, int fd, size_t max)
{
	size_t length = ring_used(ring) <= max ? ring_used(ring) : whole_lines(ring, max);
	size_t first = contiguous_length(ring, ring->base, length);
	struct iovec pieces[2] = { { byte_at(ring, ring->base), first }, { ring->bytes, length - first } };
	ssize_t n = writev(fd, pieces, 2);
	if (n > 0)
		ring->base += (uint64_t)n;
	return n;
}

int ring_put(struct ring *ring, uint64_t offset, const unsigned char *bytes, size_t length)
{
	if (offset > ring->end || length > UINT64_MAX - offset)
		return -1;
	if (offset + length <= ring->end)
		return 0;
	size_t known = (size_t)(ring->end - offset);
	bytes += known;
	length -= known;
	if (length > ring_space(ring))
		return -1;
	size_t first = contiguous_length(ring, ring->end, length);
	memcpy(byte_at(ring, ring->end), bytes, first);
	memcpy(ring->bytes, bytes + first, length - first);
	ring->end += length;
	return 0;
}

size_t ring_peek(const struct ring *ring, uint64_t offset, const unsigned char **bytes)
{
	*bytes = byte_at(ring, offset);
	return contiguous_length(ring, offset, (size_t)(ring->end - offset));
}

size_t ring_copy(const struct ring *ring, uint64_t offset, unsigned char *bytes, size_t max)
{
	size_t left = (size_t)(ring->end - offset), length = left < max ? left : max, first = contiguous_length(ring, offset, length);
	memcpy(bytes, byte_at(ring, offset), first);
	memcpy(bytes + first, ring->bytes, length - first);
	return length;
}

int ring_drop(struct ring *ring, uint64_t offset)
{
	if (offset > ring->end)
		return -1;
	if (offset > ring->base)
		ring->base = offset;
	return 0;
}
