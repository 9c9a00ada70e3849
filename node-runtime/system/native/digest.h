/* A running summary of an output channel, by which a deputy recognises output that a resumed job repeats. */
#ifndef PLUMPOS_DIGEST_H
#define PLUMPOS_DIGEST_H

#include "ring.h"

struct digest {
	uint64_t hash;
	uint64_t lines;  /* the number of newlines */
	uint64_t column; /* the number of bytes since the last one */
};

static inline void digest_add(struct digest *digest, unsigned char byte)
{
	digest->hash = (digest->hash + byte + 1) * 0x100000001b3ULL;
	digest->hash ^= digest->hash >> 29;
	digest->lines += byte == '\n';
	digest->column = byte == '\n' ? 0 : digest->column + 1;
}

/* Adds the bytes from `offset` up to the ring's base. Call it before the ring reuses their space. */
static inline void digest_add_dropped(struct digest *digest, const struct ring *ring, uint64_t offset)
{
	for (; offset < ring->base; offset++)
		digest_add(digest, ring->bytes[offset & (ring->size - 1)]);
}

#endif
