/*
 * Changes a part of a baseline of which only the hash is left. If home's page has that hash, it is the baseline. The
 * fetch goes ahead of the write, so the job does not wait for it.
 */
#include "baseline-fetches.h"

#include <stdlib.h>
#include <string.h>

#include "../extents.h"
#include "../process.h"

/* The kernel never uses this id. The server answers fetches in order, so all of them share it. */
static const uint64_t FETCH_ID = UINT64_MAX;

struct fetch {
	struct list link;
	uint32_t slot;
	uint64_t offset;
	size_t length;
	uint8_t bytes[];
};

static struct list fetches;

int baseline_fetches_overlap(uint64_t slot, uint64_t offset, uint64_t length)
{
	LIST_EACH (link, &fetches) {
		const struct fetch *fetch = LIST_ITEM(link, struct fetch, link);
		uint64_t start = fetch->offset - fetch->offset % PAGE_BYTES;
		if (fetch->slot == slot && start < offset + length && start + PAGE_BYTES > offset)
			return 1;
	}
	return 0;
}

void baseline_fetches_update(struct tracked_file *file, uint64_t offset, const uint8_t *bytes, size_t length,
                             request_sender *send)
{
	int needs_page = length < PAGE_BYTES && baseline_kind(file, offset) == BASELINE_HASH;
	/* The updates of one page keep their order. */
	int is_queued = baseline_fetches_overlap(file->slot, offset, 1);
	if (!needs_page && !is_queued)
		return baseline_update(file, offset, bytes, length);
	struct fetch *fetch = allocate(sizeof *fetch + length);
	*fetch = (struct fetch){ .slot = file->slot, .offset = offset, .length = length };
	memcpy(fetch->bytes, bytes, length);
	list_add(&fetches, &fetch->link);
	struct {
		struct fuse_in_header head;
		struct fuse_read_in body;
	} request = {
		{ .len = sizeof request, .opcode = OPCODE_FETCH, .unique = FETCH_ID, .nodeid = slot_id(file->slot) },
		{ .offset = offset - offset % PAGE_BYTES, .size = PAGE_BYTES },
	};
	send(file->volume, &request.head);
}

int baseline_fetches_take(const struct fuse_out_header *head, size_t length)
{
	if (head->unique != FETCH_ID || list_is_empty(&fetches))
		return 0;
	struct fetch *fetch = LIST_ITEM(fetches.previous, struct fetch, link);
	struct tracked_file *file = baselines_file(fetch->slot);
	const uint8_t *page = (const void *)(head + 1);
	if (file != NULL) {
		uint64_t hash = baseline_hash(file, fetch->offset);
		if (hash != 0 && length == PAGE_BYTES && extents_hash(page, length) == hash)
			baseline_set(file, fetch->offset, page);
		baseline_update(file, fetch->offset, fetch->bytes, fetch->length);
	}
	list_remove(&fetch->link);
	free(fetch);
	return 1;
}
