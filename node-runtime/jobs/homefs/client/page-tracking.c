/*
 * Keeps the baselines in step with the kernel's cache. FUSE does not report mmap(2), so this covers every file that is
 * open for reading and writing. A baseline may outlive its page, because the kernel fills a page again before any use.
 */
#define _GNU_SOURCE
#include "page-tracking.h"

#include <fcntl.h>
#include <linux/falloc.h>
#include <stdlib.h>
#include <string.h>

#include "../page-changes.h"
#include "../process.h"
#include "awaited.h"
#include "baseline-budget.h"
#include "invalidation-queues.h"
#include "own-writes.h"
#include "page-drops.h"
#include "tasks.h"

/* The kernel caches at most this much in one folio. */
enum { MAX_FOLIO_BYTES = 2 << 20 };

struct list mappable_handles;

static const uint8_t ZEROS[PAGE_BYTES];
static struct mappable_handle handles[MAX_HANDLES];

/* The size from a FRAME_TAIL until the next reply, or else 0. */
static uint64_t tail_offset;

static void remove_if_idle(uint64_t slot)
{
	struct tracked_file *file = baselines_file(slot);
	if (file != NULL && file->handle_count == 0)
		baselines_remove_file(file);
}

static int is_mappable(const struct tracked_file *file, uint64_t handle)
{
	return handle < MAX_HANDLES && handles[handle].file == file;
}

/* Only direct I/O, which bypasses the cache, names a lock owner. */
static void note_read(unsigned volume, struct tracked_file *file, const struct fuse_in_header *head)
{
	const struct fuse_read_in *in = (const void *)(head + 1);
	if (file != NULL)
		file->is_complete |= is_mappable(file, in->fh);
	if (in->read_flags & FUSE_READ_LOCKOWNER)
		return;
	own_writes_note_read(node_slot(volume, head->nodeid), head->pid);
	awaited_add(awaited_of(volume, head, in->offset, in->size));
}

/*
 * A page that a read has replaced lacks the write. Compared with a baseline that has it, a store would send the old
 * bytes home. So such a page keeps its baseline until it is dropped, and at worst the written bytes go home twice.
 */
static void note_write(struct tracked_file *file, const struct fuse_in_header *head, request_sender *send)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	file->is_written = 1;
	if (file->handle_count == 0)
		return baselines_remove_file(file);
	if (in->write_flags & (FUSE_WRITE_CACHE | FUSE_WRITE_LOCKOWNER))
		return;
	file->has_plain_writes = 1;
	int may_be_replaced = !(in->flags & O_APPEND) && own_writes_may_be_replaced(file->slot, head);
	const uint8_t *data = (const void *)(in + 1);
	for (uint64_t at = in->offset, end = at + in->size; at < end; at += length_in_page(at, end)) {
		int keeps = may_be_replaced && baseline_kind(file, at) != BASELINE_UNKNOWN;
		if (keeps)
			baseline_set_lagging(file, at, 1);
		baseline_fetches_update(file, at, data + (at - in->offset), keeps ? 0 : length_in_page(at, end), send);
	}
}

/* A truncation or a hole changes the hash of home's page, although the rest of the host's page may still be dirty. */
static void prepare_cut(struct tracked_file *file, uint64_t offset, request_sender *send)
{
	file->is_written = 1;
	if (offset % PAGE_BYTES != 0)
		baseline_fetches_update(file, offset, ZEROS, 0, send);
}

static void note_allocation(struct tracked_file *file, const struct fuse_in_header *head, request_sender *send)
{
	const struct fuse_fallocate_in *in = (const void *)(head + 1);
	if (!(in->mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)))
		return;
	prepare_cut(file, in->offset, send);
	prepare_cut(file, in->offset + in->length, send);
	awaited_add(awaited_of(file->volume, head, in->offset, in->length));
}

/* A file that was only read stays tracked, so that its next open can keep the cache. */
static void note_release(struct tracked_file *file, const struct fuse_in_header *head)
{
	uint64_t handle = ((const struct fuse_release_in *)(head + 1))->fh;
	if (!is_mappable(file, handle))
		return;
	handles[handle].file = NULL;
	list_remove(&handles[handle].link);
	file->is_complete = 1;
	if (--file->handle_count > 0)
		return;
	if (baseline_budget_is_dropping(file->slot))
		awaited_add(awaited_of(file->volume, head, 0, 0));
	if (file->is_written)
		baselines_remove_file(file);
	else
		list_add(&idle_files, &file->link);
}

static void note_tracked(struct tracked_file *file, const struct fuse_in_header *head, request_sender *send)
{
	const struct fuse_setattr_in *change = (const void *)(head + 1);
	switch (head->opcode) {
	case FUSE_WRITE:
		return note_write(file, head, send);
	case FUSE_SETATTR:
		if (change->valid & FATTR_SIZE)
			prepare_cut(file, change->size, send);
		return;
	case FUSE_FALLOCATE:
		return note_allocation(file, head, send);
	case FUSE_FSYNC:
		return page_drops_add_flushed(file);
	case FUSE_RELEASE:
		return note_release(file, head);
	case FUSE_FORGET:
		return remove_if_idle(file->slot);
	default:
		return;
	}
}

static int is_open(uint32_t opcode)
{
	return opcode == FUSE_OPEN || opcode == FUSE_CREATE || opcode == FUSE_TMPFILE_OPCODE;
}

void page_tracking_note_request(unsigned volume, const struct fuse_in_header *head, request_sender *send)
{
	struct tracked_file *file = baselines_file(node_slot(volume, head->nodeid));
	/* The body of each kind of open begins with the flags. */
	if (is_open(head->opcode) && (*(const uint32_t *)(head + 1) & O_RDWR)) {
		struct awaited open = awaited_of(volume, head, 0, 0);
		open.job = job_of(head->pid);
		awaited_add(open);
	} else if (head->opcode == FUSE_READ) {
		note_read(volume, file, head);
	} else if (head->opcode == FUSE_BATCH_FORGET) {
		const struct fuse_batch_forget_in *in = (const void *)(head + 1);
		for (uint32_t i = 0; i < in->count; i++)
			remove_if_idle(node_slot(volume, ((const struct fuse_forget_one *)(in + 1))[i].nodeid));
	} else if (file != NULL) {
		note_tracked(file, head, send);
	}
}

/* The pages that were cached earlier have no baselines. Without FOPEN_KEEP_CACHE the open drops them. */
static void deliver_open(const struct frame *frame, const void *payload, uint32_t job)
{
	struct fuse_open_out out;
	uint8_t reply[sizeof(struct fuse_out_header) + sizeof(struct fuse_entry_out) + sizeof out];
	if (frame->node == 0 || frame->length < sizeof(struct fuse_out_header) + sizeof out ||
	    frame->length > sizeof reply)
		die("home has sent an invalid reply to an open");
	memcpy(reply, payload, frame->length);
	memcpy(&out, reply + frame->length - sizeof out, sizeof out);
	if (out.fh >= MAX_HANDLES || handles[out.fh].file != NULL)
		die("home has sent an invalid handle");
	struct tracked_file *file = baselines_file(frame->node);
	if (file == NULL)
		file = baselines_add_file(frame->volume, frame->node);
	handles[out.fh] = (struct mappable_handle){ .file = file, .job = job };
	list_add(&mappable_handles, &handles[out.fh].link);
	file->handle_count++;
	list_add(&open_files, &file->link);
	if (!file->is_complete)
		out.open_flags &= ~FOPEN_KEEP_CACHE;
	memcpy(reply + frame->length - sizeof out, &out, sizeof out);
	queues_deliver(frame, reply);
}

/* The kernel fills the rest of a short read with zeros. */
static void note_data(struct tracked_file *file, const struct awaited *read, const uint8_t *data, size_t left)
{
	uint8_t padded[PAGE_BYTES];
	for (uint64_t at = read->start; at < read->end; at += length_in_page(at, read->end)) {
		size_t length = length_in_page(at, read->end), given = left < length ? left : length;
		if (given < length) {
			memset(padded, 0, length);
			memcpy(padded, data, given);
		}
		baseline_update(file, at, given < length ? padded : data, length);
		baseline_set_lagging(file, at, 0);
		data += given;
		left -= given;
	}
	baseline_note_tail(file, tail_offset);
}

static void note_zeros(struct tracked_file *file, uint64_t start, uint64_t end)
{
	for (uint64_t at = start; at < end; at += length_in_page(at, end))
		if (baseline_kind(file, at) != BASELINE_UNKNOWN)
			baseline_update(file, at, ZEROS, length_in_page(at, end));
}

/* The kernel drops the folios inside a hole, and clears a part of those at its ends. */
static void note_hole(struct tracked_file *file, uint64_t start, uint64_t end)
{
	uint64_t inner_start = start - start % MAX_FOLIO_BYTES + MAX_FOLIO_BYTES;
	note_zeros(file, start, end < inner_start ? end : inner_start);
	if (end > inner_start)
		note_zeros(file, end - end % MAX_FOLIO_BYTES, end);
}

static void deliver_awaited(const struct awaited *awaited, struct frame frame, const struct fuse_out_header *head)
{
	struct tracked_file *file = head->error == 0 ? baselines_file(awaited->slot) : NULL;
	if (head->error == 0 && is_open(awaited->opcode))
		return deliver_open(&frame, head, awaited->job);
	if (awaited->opcode == FUSE_WRITE)
		return own_writes_finish(awaited, head, frame.length);
	if (awaited->opcode == FUSE_READ && tail_offset != 0)
		own_writes_note_tail(awaited->slot);
	if (awaited->opcode == FUSE_RELEASE)
		frame.flags |= FLAG_ORDERED;
	queues_deliver(&frame, head);
	if (file != NULL && awaited->opcode == FUSE_READ)
		note_data(file, awaited, (const void *)(head + 1), frame.length - sizeof *head);
	else if (file != NULL && awaited->opcode == FUSE_FALLOCATE)
		note_hole(file, awaited->start, awaited->end);
}

static void deliver_reply(const struct frame *frame, const struct fuse_out_header *head)
{
	struct awaited awaited;
	if (awaited_take(frame->volume, head->unique, &awaited))
		deliver_awaited(&awaited, *frame, head);
	else if (!baseline_fetches_take(head, frame->length - sizeof *head))
		queues_deliver(frame, head);
}

static int drops_contents(const struct frame *frame, const struct fuse_out_header *head)
{
	return frame->type == FRAME_INVALIDATE &&
	       frame->length >= sizeof *head + sizeof(struct fuse_notify_inval_inode_out) &&
	       ((const struct fuse_notify_inval_inode_out *)(head + 1))->off >= 0;
}

void page_tracking_deliver(const struct frame *frame, const void *payload)
{
	/* An open file keeps its baselines, because the kernel writes a dirty page back before it drops it. */
	if (drops_contents(frame, payload))
		remove_if_idle(frame->node);
	if (frame->type == FRAME_REPLY)
		deliver_reply(frame, payload);
	else if (frame->type != FRAME_TAIL)
		queues_deliver(frame, payload);
	tail_offset = frame->type == FRAME_TAIL ? *(const uint64_t *)payload : 0;
}

void page_tracking_deliver_block(const struct frame *frame, const struct fuse_out_header *reply)
{
	uint64_t tail_of_next = tail_offset;
	tail_offset = 0;
	deliver_reply(frame, reply);
	tail_offset = tail_of_next;
}
