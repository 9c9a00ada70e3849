/* Turns the kernel's writeback of whole pages into a request with only the bytes that a mapping has changed. */
#include "writeback.h"

#include <string.h>

#include "../extents.h"
#include "../page-changes.h"
#include "../process.h"

static int covers_tail(const struct chunk *chunk, const struct page_change *change)
{
	size_t base = change->offset % CHUNK_BYTES;
	return chunk != NULL && chunk->tail_start < chunk->tail_end && chunk->tail_start < base + change->length &&
	       chunk->tail_end > base;
}

/* See baseline_note_tail. */
static void ignore_cleared_tail(struct chunk *chunk, const struct page_change *change, uint8_t *old)
{
	size_t base = change->offset % CHUNK_BYTES, at = chunk->tail_start > base ? chunk->tail_start : base;
	for (; at < chunk->tail_end && at < base + change->length; at++)
		if (change->bytes[at - base] == 0)
			old[at - base] = 0;
	chunk->tail_start = (uint32_t)at;
}

/* The server would take a cleared tail for a change, so such a page gets a hash that matches nothing. */
static uint8_t *encode_without_copy(struct tracked_file *file, const struct page_change *change, uint8_t *out)
{
	uint8_t page[PAGE_BYTES] = { 0 };
	uint64_t hash =
		covers_tail(baselines_chunk(file, change->offset), change) ? 0 : baseline_hash(file, change->offset);
	memcpy(page + change->offset % PAGE_BYTES, change->bytes, change->length);
	baseline_set(file, change->offset, page);
	if (extents_hash(page, PAGE_BYTES) != hash)
		return page_change_encode_hashed(change, hash, out);
	*out++ = CHANGE_NONE;
	return out;
}

static uint8_t *encode_page(struct tracked_file *file, struct page_change *change, uint8_t *out)
{
	uint8_t page[PAGE_BYTES], *old = page + change->offset % PAGE_BYTES;
	if (!baseline_get(file, change->offset, page))
		return encode_without_copy(file, change, out);
	struct chunk *chunk = baselines_chunk(file, change->offset);
	if (covers_tail(chunk, change))
		ignore_cleared_tail(chunk, change, old);
	if (page_change_compare(change, old))
		out = page_change_encode_masked(change, baseline_is_lagging(file, change->offset) ? NULL : old, out);
	else
		*out++ = CHANGE_NONE;
	memcpy(old, change->bytes, change->length);
	baseline_set(file, change->offset, page);
	return out;
}

struct fuse_in_header *writeback_encode(struct tracked_file *file, const struct fuse_in_header *head)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	size_t max_pages = in->size / PAGE_BYTES + 2;
	struct fuse_in_header *request = allocate(head->len + max_pages * (1 + sizeof(uint64_t) + MASK_BYTES));
	uint8_t *out = (uint8_t *)request + sizeof *head + sizeof *in;
	struct page_change change = { .offset = in->offset };
	for (uint64_t end = in->offset + in->size; change.offset < end; change.offset += change.length) {
		change.length = length_in_page(change.offset, end);
		memcpy(change.bytes, (const uint8_t *)(in + 1) + (change.offset - in->offset), change.length);
		out = encode_page(file, &change, out);
		baseline_note_flush(file, change.offset);
	}
	baseline_note_tail(file, in->offset + in->size);
	memcpy(request, head, sizeof *head + sizeof *in);
	request->opcode = OPCODE_MERGE;
	request->len = (uint32_t)(out - (uint8_t *)request);
	return request;
}
