/* Drops the pages of a write that may be wrong in the host's cache, before the write returns. */
#define _GNU_SOURCE
#include "own-writes.h"

#include <fcntl.h>

#include "invalidation-queues.h"
#include "kernel.h"
#include "page-drops.h"
#include "stalls.h"

enum { TASK_BITS = 29, SEVERAL_TASKS = (1 << TASK_BITS) - 1 };

static struct reads {
	/* The task that has read the node from home since the last write, or 0. */
	uint32_t task : TASK_BITS;
	/* The node was read since the last append, so the kernel may have its last page. */
	uint32_t has_any : 1;
	uint32_t has_tail : 1;
	/* The kernel may have dropped pages since the last write. */
	uint32_t is_updated : 1;
} reads[MAX_NODES];

struct write_reply {
	struct fuse_out_header head;
	struct fuse_write_out body;
};

void own_writes_note_read(uint64_t slot, uint32_t task)
{
	struct reads *node = &reads[slot];
	node->task = task != 0 && (node->task == 0 || node->task == task) ? task : SEVERAL_TASKS;
	node->has_any = 1;
}

void own_writes_note_update(uint64_t slot)
{
	reads[slot].is_updated = 1;
}

void own_writes_note_tail(uint64_t slot)
{
	reads[slot].has_tail = 1;
}

/* The writer itself can read between two of its pages, if its buffer is a mapping of the file. */
int own_writes_may_be_replaced(uint64_t slot, const struct fuse_in_header *head)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	if (reads[slot].task != head->pid)
		return reads[slot].task != 0;
	return reads[slot].is_updated && in->offset % PAGE_BYTES + in->size > PAGE_BYTES;
}

static void send_reply(unsigned volume, void *message)
{
	const struct write_reply *reply = message;
	kernel_reply(volume, reply->head.unique, -reply->head.error, &reply->body,
	             reply->head.error == 0 ? sizeof reply->body : 0);
}

/* A cached write keeps the lock of a partial last page if that was not cached. Such a page needs no drop. */
static void drop_and_answer(const struct awaited *write, struct write_reply reply)
{
	struct frame frame = { .type = FRAME_REPLY, .volume = (uint8_t)write->volume, .length = reply.head.len };
	uint64_t last_page = (write->end - 1) / PAGE_BYTES * PAGE_BYTES;
	int is_partial = write->start > last_page || write->end < last_page + PAGE_BYTES;
	int may_hold_page = !write->is_direct && is_partial && !awaited_fills_page(write->slot, last_page);
	uint32_t queue = queues_create();
	uint64_t unlocked_end = may_hold_page ? last_page : write->end;
	uint64_t start = write->drops_all ? 0 : write->start;
	if (write->drops_all)
		page_drops_add_to(queue, write->volume, write->slot, last_page + PAGE_BYTES, 0);
	if (unlocked_end > start)
		page_drops_add_to(queue, write->volume, write->slot, start, unlocked_end - start);
	if (!may_hold_page)
		return queues_add(queue, &frame, &reply);
	page_drops_add_to(queue, write->volume, write->slot, last_page, PAGE_BYTES);
	stalls_add(queue, 0, send_reply, write->volume, &reply, sizeof reply);
}

void own_writes_take(unsigned volume, const struct fuse_in_header *head, int answers)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	struct write_reply reply = { { sizeof reply, 0, head->unique }, { .size = in->size } };
	struct awaited write = awaited_of(volume, head, in->offset, in->size);
	/* Only a direct write names its lock owner. */
	write.is_direct = (in->write_flags & FUSE_WRITE_LOCKOWNER) != 0;
	/* With an O_APPEND from fcntl(2), the kernel caches the data at its own end of the file, not at home's. */
	int appends = (in->flags & O_APPEND) != 0;
	struct reads *node = &reads[write.slot];
	int drops = write.is_direct || node->has_tail || own_writes_may_be_replaced(write.slot, head) ||
	            (appends && (node->has_any || in->size >= PAGE_BYTES));
	/* Another task can learn the new size before this write returns. Such a reply waits for the node's own queue.
	 */
	if (write.is_direct && appends && node->has_any)
		page_drops_add_to(queue_of_node((uint32_t)write.slot), volume, write.slot, write.start, in->size);
	/* A write beyond the end makes the kernel zero the tail, wherever that is. */
	write.drops_all = node->has_tail && !appends;
	*node = (struct reads){ .has_any = node->has_any && !appends,
		                .is_updated = queue_is_busy((uint32_t)write.slot) };
	if (answers && drops)
		drop_and_answer(&write, reply);
	else if (answers)
		send_reply(volume, &reply);
	else if (drops)
		awaited_add(write);
}

void own_writes_finish(const struct awaited *write, const struct fuse_out_header *reply, size_t length)
{
	struct write_reply copy = { { sizeof copy.head, reply->error, reply->unique }, { 0 } };
	if (reply->error == 0 && length == sizeof copy) {
		copy.head.len = sizeof copy;
		copy.body = *(const struct fuse_write_out *)(reply + 1);
	}
	drop_and_answer(write, copy);
}
