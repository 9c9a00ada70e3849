/* The format in which the changed bytes of a mapped page go home. */
#ifndef HOMEFS_PAGE_CHANGES_H
#define HOMEFS_PAGE_CHANGES_H

#include "protocol.h"

enum change_kind {
	CHANGE_NONE,
	/* The hash of the replaced bytes follows, or 0 if they are not known, then a mask with one bit for each byte,
	   and then the new bytes. */
	CHANGE_MASKED,
	/* The hash of the page's baseline follows, and then all bytes. The server has to find the changed ones. */
	CHANGE_HASHED,
};

enum { MASK_BYTES = PAGE_BYTES / 8 };

/* The part of one page that a write covers. Only the bytes whose bits are set in `mask` count. */
struct page_change {
	uint64_t offset;
	size_t length;
	uint8_t mask[MASK_BYTES], bytes[PAGE_BYTES];
};

/* The number of bytes from `offset` up to `end` that lie in one page. */
static inline size_t length_in_page(uint64_t offset, uint64_t end)
{
	size_t rest = PAGE_BYTES - offset % PAGE_BYTES;
	return end - offset < rest ? (size_t)(end - offset) : rest;
}

/* Sets the mask to the bytes that differ from `old`. Returns whether there are any. */
int page_change_compare(struct page_change *change, const uint8_t *old);

/* Returns the hash of those bytes of `old` that the change replaces. */
uint64_t page_change_hash_replaced(const struct page_change *change, const uint8_t *old);

/* These write the change, beginning with its kind, and return the end of the output. `old` may be NULL. */
uint8_t *page_change_encode_masked(const struct page_change *change, const uint8_t *old, uint8_t *out);
uint8_t *page_change_encode_hashed(const struct page_change *change, uint64_t hash, uint8_t *out);

/* Reads a change whose length is set, and advances `in`. Returns its kind, or -1 if it is invalid. */
int page_change_decode(struct page_change *change, uint64_t *hash, const uint8_t **in, const uint8_t *end);

#endif
