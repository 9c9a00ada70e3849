/*
 * Sends a job's mapped stores home before it creates, renames, links or removes a file, or releases a lock. If home
 * cannot write them, its fence then refuses the change. FUSE reports neither a mapping nor a store, so the client makes
 * the kernel write back whatever is dirty.
 */
#define _GNU_SOURCE
#include "mapped-stores.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "../process.h"
#include "invalidation-queues.h"
#include "kernel.h"
#include "own-calls.h"
#include "page-drops.h"
#include "page-tracking.h"
#include "tasks.h"

/* Marks the handle of a flush, which also has the flush's queue. See FRAME_FLUSH. */
#define FLUSH_HANDLE (1ULL << 62)

enum { CHECK_INTERVAL_MS = 100 };

struct postponed {
	struct list link;
	uint32_t queue, volume, job;
	/* The numbers of its flushes, of those that have opened their volume, and of those that have released it. */
	unsigned flushes, opens, releases;
	uint64_t request[];
};

static struct list requests;

/* What the flushes of each volume have written back for other jobs than their own, less what drops have saved since. */
static uint64_t foreign_bytes[MAX_VOLUMES];

static int changes_name(uint32_t opcode)
{
	return opcode == FUSE_RENAME || opcode == FUSE_RENAME2 || opcode == FUSE_LINK || opcode == FUSE_SYMLINK ||
	       opcode == FUSE_UNLINK || opcode == FUSE_RMDIR;
}

/* A new file can be a marker for results in a mapping. */
static int creates_name(uint32_t opcode)
{
	return opcode == FUSE_CREATE || opcode == FUSE_MKNOD || opcode == FUSE_MKDIR;
}

/* A request for a shared lock may give up an exclusive one. */
static int releases_lock(const struct fuse_in_header *head)
{
	if (head->opcode == FUSE_SETLK || head->opcode == FUSE_SETLKW)
		return ((const struct fuse_lk_in *)(head + 1))->lk.type != F_WRLCK;
	const struct homefs_directory_lock *lock = directory_lock_in(head);
	return lock != NULL ? lock->operation != LOCK_EX
	                    : head->opcode == FUSE_FLUSH || head->opcode == FUSE_RELEASEDIR;
}

/* The release of a directory names no task, so it stands for every job. */
static int belongs_to(const struct mappable_handle *handle, uint32_t job)
{
	return job == 0 || handle->job == job;
}

/* No task waits for that release, so the next lock of a directory could overtake it. */
static int follows_release(const struct fuse_in_header *head)
{
	LIST_EACH (link, &requests)
		if (((const struct fuse_in_header *)LIST_ITEM(link, struct postponed, link)->request)->opcode ==
		    FUSE_RELEASEDIR)
			return directory_lock_in(head) != NULL;
	return 0;
}

/*
 * Returns 0 if the job has no stores on the volume. A sync costs nothing while the volume is clean, but it also sends
 * the stores of other jobs. While that has cost more, the job's own files are dropped, which writes them back too.
 */
static int add_flush(uint32_t queue, uint32_t job, unsigned volume)
{
	uint64_t bytes = 0;
	/* A store needs a cached page, and each of those has a baseline. */
	LIST_EACH (link, &mappable_handles) {
		const struct mappable_handle *handle = LIST_ITEM(link, struct mappable_handle, link);
		if (handle->file->volume == volume && belongs_to(handle, job))
			bytes += (uint64_t)handle->file->chunk_count * CHUNK_BYTES;
	}
	struct volume_flush flush = { .queue = queue, .syncs = foreign_bytes[volume] < bytes };
	struct frame frame = { .type = FRAME_FLUSH, .volume = (uint8_t)volume, .length = sizeof flush };
	if (bytes == 0)
		return 0;
	foreign_bytes[volume] -= foreign_bytes[volume] < bytes ? 0 : bytes;
	LIST_EACH (link, &mappable_handles) {
		const struct mappable_handle *handle = LIST_ITEM(link, struct mappable_handle, link);
		if (!flush.syncs && belongs_to(handle, job) && handle->file->volume == volume)
			page_drops_add_to(queue, volume, handle->file->slot, 0, 0);
	}
	queues_add(queue, &frame, &flush);
	return 1;
}

void mapped_stores_note_writeback(const struct tracked_file *file, uint32_t bytes)
{
	if (list_is_empty(&requests))
		return;
	uint32_t job = LIST_ITEM(requests.previous, struct postponed, link)->job;
	LIST_EACH (link, &mappable_handles) {
		const struct mappable_handle *handle = LIST_ITEM(link, struct mappable_handle, link);
		if (belongs_to(handle, job) && handle->file == file)
			return;
	}
	foreign_bytes[file->volume] += bytes;
}

int mapped_stores_postpone(unsigned volume, const struct fuse_in_header *head, uint8_t known)
{
	int publishes = creates_name(head->opcode) || changes_name(head->opcode) ||
	                ((known & RIGHT_GUARDS) && releases_lock(head));
	int waits = follows_release(head);
	if (!waits && (!publishes || list_is_empty(&mappable_handles) || own_calls_include(head)))
		return 0;
	uint32_t queue = queues_create(), job = head->opcode == FUSE_RELEASEDIR ? 0 : job_of(task_of(head));
	unsigned flushes = 0;
	for (unsigned each = 0; publishes && each < device_count; each++)
		flushes += (unsigned)add_flush(queue, job, each);
	if (flushes == 0 && !waits)
		return 0;
	struct postponed *postponed = allocate(sizeof *postponed + head->len);
	*postponed = (struct postponed){ .queue = queue, .volume = volume, .job = job, .flushes = flushes };
	memcpy(postponed->request, head, head->len);
	list_add(&requests, &postponed->link);
	return 1;
}

static void count_call(uint32_t queue, int is_open)
{
	LIST_EACH (link, &requests) {
		struct postponed *postponed = LIST_ITEM(link, struct postponed, link);
		postponed->opens += postponed->queue == queue && is_open;
		postponed->releases += postponed->queue == queue && !is_open;
	}
}

/* The kernel sends an interrupt only once, and the server would not know the request yet. */
static int interrupt_wait(unsigned volume, uint64_t unique)
{
	LIST_EACH (link, &requests) {
		struct postponed *postponed = LIST_ITEM(link, struct postponed, link);
		const struct fuse_in_header *head = (const void *)postponed->request;
		if (postponed->volume == volume && head->unique == unique && head->opcode == FUSE_SETLKW) {
			kernel_reply(volume, unique, EINTR, NULL, 0);
			list_remove(link);
			free(postponed);
			return 1;
		}
	}
	return 0;
}

int mapped_stores_answer(unsigned volume, const struct fuse_in_header *head)
{
	if (head->opcode == FUSE_INTERRUPT)
		return interrupt_wait(volume, ((const struct fuse_interrupt_in *)(head + 1))->unique);
	uint32_t queue = head->opcode == FUSE_OPEN || head->opcode == FUSE_OPENDIR ? own_calls_flush_queue(head) : 0;
	if (queue != 0) {
		struct fuse_open_out out = { .fh = FLUSH_HANDLE | queue,
			                     .open_flags = FOPEN_KEEP_CACHE | FOPEN_NOFLUSH };
		count_call(queue, 1);
		kernel_reply(volume, head->unique, 0, &out, sizeof out);
		return 1;
	}
	if (head->opcode != FUSE_RELEASE && head->opcode != FUSE_RELEASEDIR)
		return 0;
	uint64_t handle = ((const struct fuse_release_in *)(head + 1))->fh;
	if (handle >> 32 != FLUSH_HANDLE >> 32)
		return 0;
	count_call((uint32_t)handle, 0);
	kernel_reply(volume, head->unique, 0, NULL, 0);
	return 1;
}

long mapped_stores_run(request_sender *send)
{
	LIST_EACH (link, &requests) {
		struct postponed *postponed = LIST_ITEM(link, struct postponed, link);
		/* The open fails if the volume is no longer mounted. */
		if (postponed->releases < (queue_is_empty(postponed->queue) ? postponed->opens : postponed->flushes) ||
		    follows_release((const struct fuse_in_header *)postponed->request))
			continue;
		list_remove(link);
		send(postponed->volume, (struct fuse_in_header *)postponed->request);
		free(postponed);
	}
	return list_is_empty(&requests) ? -1 : CHECK_INTERVAL_MS;
}
