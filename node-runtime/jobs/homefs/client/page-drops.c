/* Adds the client's own invalidations to the queues. */
#include "page-drops.h"

#include "invalidation-queues.h"
#include "settling.h"

static struct frame frame_of(const struct tracked_file *file)
{
	return (struct frame){ .volume = file->volume, .node = file->slot };
}

static void add_to_queue(struct frame frame, enum frame_type type, const void *payload, uint32_t length)
{
	frame.length = length;
	frame.type = (uint8_t)type;
	frame.serial = settled_serial;
	queues_deliver(&frame, payload);
}

static void add_drop(struct frame frame, uint64_t offset, uint32_t length)
{
	struct {
		struct fuse_out_header head;
		struct fuse_notify_inval_inode_out body;
	} out = { { sizeof out, FUSE_NOTIFY_INVAL_INODE, 0 }, { slot_id(frame.node), (int64_t)offset, length } };
	add_to_queue(frame, FRAME_INVALIDATE, &out, sizeof out);
}

void page_drops_add(const struct tracked_file *file, uint64_t offset, uint32_t length)
{
	add_drop(frame_of(file), offset, length);
}

void page_drops_add_direct_write(unsigned volume, const struct fuse_in_header *head, int answers)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	struct frame frame = { .volume = (uint8_t)volume,
		               .flags = FLAG_ANSWERED | FLAG_ORDERED,
		               .node = (uint32_t)node_slot(volume, head->nodeid) };
	struct {
		struct fuse_out_header head;
		struct fuse_write_out body;
	} out = { { sizeof out, 0, head->unique }, { .size = in->size } };
	add_drop(frame, in->offset, in->size);
	if (answers)
		add_to_queue(frame, FRAME_REPLY, &out, sizeof out);
}

/* Older kernels write back a copy of a page, which may still be queued. The requests of a resize come after it. */
void page_drops_await_writeback(const struct tracked_file *file)
{
	add_to_queue(frame_of(file), FRAME_RESIZE, "", 0);
}

/* The kernel does not order a write(2) against the refill of its page, so a file with such writes keeps its pages. */
void page_drops_add_flushed(struct tracked_file *file)
{
	enum { MAX_DROPPED_CHUNKS = 65536 }; /* the queues have a limit */
	unsigned left = file->has_plain_writes ? 0 : MAX_DROPPED_CHUNKS;
	for (; left > 0 && !list_is_empty(&file->flushed); left--) {
		struct chunk *chunk = LIST_ITEM(file->flushed.next, struct chunk, by_flush);
		uint32_t start = __builtin_ctz(chunk->flushed_pages) * PAGE_BYTES;
		uint32_t end = (32 - __builtin_clz(chunk->flushed_pages)) * PAGE_BYTES;
		page_drops_add(file, chunk->offset + start, end - start);
		chunk->flushed_pages = 0;
		list_remove(&chunk->by_flush);
	}
}
