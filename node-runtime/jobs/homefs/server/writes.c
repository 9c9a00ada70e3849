/* The operations that change the contents of open files. */
#define _GNU_SOURCE
#include "writes.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "../process.h"
#include "../wire.h"
#include "cache/changes.h"
#include "cache/freshness.h"
#include "cache/host-cache.h"
#include "cache/invalidations.h"
#include "cache/programs.h"
#include "cache/rechecks.h"
#include "fence.h"
#include "holders.h"
#include "job-records.h"
#include "merge.h"
#include "notes.h"
#include "workers.h"

/* A longer copy would keep a thread from the other requests. The caller continues after a short one. */
enum { MAX_COPY = 16 << 20 };

struct copying {
	struct work work;
	int from;
	struct fuse_copy_file_range_in in;
	uint32_t job;
	struct list link;
};

static struct list copies;

static void note_written(struct node *node, uint64_t end)
{
	cache_on_write(node, end);
	changes_read(node);
}

static int run_copy(struct work *work)
{
	struct copying *copying = (struct copying *)work;
	off_t from = (off_t)copying->in.off_in, to = (off_t)copying->in.off_out;
	size_t length = copying->in.len < MAX_COPY ? (size_t)copying->in.len : MAX_COPY;
	int result = checked(copy_file_range(copying->from, &from, work->fd, &to, length, 0));
	close(copying->from);
	/* With ENOSYS the kernel would never ask again. With this error it copies the data itself. */
	return result == -ENOSYS || result == -EINVAL ? -EOPNOTSUPP : result;
}

static void finish_copy(struct work *work, int result)
{
	struct fuse_write_out out = { .size = (uint32_t)result };
	list_remove(&((struct copying *)work)->link);
	if (result > 0)
		note_written(work->node, ((struct copying *)work)->in.off_out + out.size);
	reply(&work->ticket, NULL, result < 0 ? result : (int)sizeof out, &out);
}

int writes_copy(struct request *request)
{
	const struct fuse_copy_file_range_in *in = request->body;
	struct node *node = node_at(request->ticket.volume, in->nodeid_out);
	const struct handle *target = node == NULL ? NULL : handle_of(node, in->fh_out);
	if (target == NULL || target->error != 0)
		return target == NULL ? -EBADF : -target->error;
	if (target->appends || programs_is_retired(request->node) || !workers_have_room())
		return -EOPNOTSUPP;
	int from = handle_duplicate(request->node, in->fh_in), to = from < 0 ? -1 : handle_duplicate(node, in->fh_out);
	if (to < 0) {
		close(from);
		return -EOPNOTSUPP;
	}
	struct copying *copying = allocate(sizeof *copying);
	*copying = (struct copying){
		{ run_copy, finish_copy, request->ticket, node, .fd = to }, from, *in, .job = target->job
	};
	list_add(&copies, &copying->link);
	workers_add(&copying->work);
	return NO_REPLY;
}

int writes_copy_for_lost_job(void)
{
	LIST_EACH (link, &copies)
		if (fence_has_given_up(LIST_ITEM(link, struct copying, link)->job))
			return 1;
	return 0;
}

/* A program can change O_APPEND at any time. Returns -1 with errno. */
static int set_appending(struct handle *handle, int appends)
{
	if (appends != handle->appends && fcntl(handle->fd, F_SETFL, appends ? O_APPEND : 0) < 0)
		return -1;
	handle->appends = appends;
	return 0;
}

/* Returns the number of bytes written. If that is too few, errno says why. */
static size_t write_data(struct handle *handle, const struct fuse_write_in *in, const char *data)
{
	if (set_appending(handle, (in->flags & O_APPEND) != 0) < 0)
		return 0;
	size_t done = 0;
	for (ssize_t count = 1; done < in->size && count > 0; done += count > 0 ? (size_t)count : 0) {
		errno = EIO;
		count = pwrite(handle->fd, data + done, in->size - done, (off_t)(in->offset + done));
	}
	return done;
}

static void report_unsaved(const struct request *request, struct handle *handle, int error)
{
	const struct fuse_write_in *in = request->body;
	struct frame frame = { .type = FRAME_UNSAVED, .volume = request->ticket.volume, .handle = (uint32_t)in->fh };
	handle->error = error_for_program(error);
	handle->node->is_cut = 1;
	job_records_note_unsaved(handle->job, handle->node, error);
	wire_send(frame, NULL, 0, NULL, 0);
}

/* The host's kernel has the data of a write that it took for done, and other jobs there must not read it. */
static void undo_on_host(struct node *node, const struct fuse_write_in *in)
{
	cache_on_write(node, in->offset + in->size);
	cache_on_write_failed(node);
	if (host_caches)
		invalidate_node(node, WITH_CONTENTS);
}

int writes_store(struct request *request)
{
	const struct fuse_write_in *in = request->body;
	struct handle *handle = handle_of(request->node, in->fh);
	if (handle == NULL || in->size > request->data_length)
		return -EBADF;
	int error = fence_check_write(request, handle), is_late = request->ticket.flags & FLAG_ANSWERED;
	if (error != 0) {
		undo_on_host(request->node, in);
		/* Nothing is written after a gap, so the handle keeps its error. */
		if (handle->error == 0)
			report_unsaved(request, handle, error);
		return -handle->error;
	}
	size_t done = write_data(handle, in, request->data);
	error = done < in->size ? errno : 0;
	note_written(request->node, in->offset + in->size);
	if (error != 0)
		undo_on_host(request->node, in);
	if (error != 0 && is_late)
		report_unsaved(request, handle, error);
	if (error != 0 && (is_late || done == 0))
		return -error;
	*(struct fuse_write_out *)request->out = (struct fuse_write_out){ .size = (uint32_t)done };
	return sizeof(struct fuse_write_out);
}

/* Returns 0 or an errno. A mutex fails its jobs by a note, because a fence could stop them halfway through a change. */
static int merge(const struct handle *handle, const struct request *request)
{
	char path[PATH_MAX];
	struct node *node = handle->node;
	int has_used_mutex = 0;
	node->has_other_writer |= local_version_of(handle->fd) != node->own_version;
	int is_shared = node->has_other_writer && !holders_have_database(node);
	int error = merge_changes(handle, request, is_shared ? &has_used_mutex : NULL);
	for (struct handle *each = NULL; has_used_mutex && (each = handles_next_mappable(node, each)) != NULL;) {
		job_records_path(node->volume, node->fd, path, sizeof path);
		note_failure(each->job, "mutex", path);
	}
	if (error != HOMEFS_PAGE_CONFLICT)
		return error;
	job_records_path(node->volume, node->fd, path, sizeof path);
	return strstr(path, USAGE_COUNTERS) == NULL ? error : 0;
}

int writes_merge(struct request *request)
{
	const struct fuse_write_in *in = request->body;
	struct node *node = request->node;
	struct handle *handle = handle_of(node, in->fh);
	if (handle == NULL)
		return -EBADF;
	int error = fence_check_writeback(node);
	/* The kernel may use a killed job's handle for the pages of any job. */
	if (error == 0)
		error = set_appending(handle, 0) < 0 ? errno : handle->is_killed ? 0 : handle->error;
	int was_current = rechecks_would_keep(node);
	if (error == 0)
		error = merge(handle, request);
	cache_on_write(node, in->offset + in->size);
	changes_read(node);
	if (was_current)
		rechecks_accept(node);
	if (host_caches)
		rechecks_add_after_own_write(node);
	*(struct fuse_write_out *)request->out = (struct fuse_write_out){ .size = in->size };
	if (error == 0)
		return sizeof(struct fuse_write_out);
	cache_on_write_failed(node);
	if (error != HOMEFS_PAGE_CONFLICT)
		report_unsaved(request, handle, error);
	/* The jobs of a host share the page, and the kernel writes it through the handle of any of them. */
	for (struct handle *each = NULL; (each = handles_next_mappable(node, each)) != NULL;)
		job_records_note_unsaved(each->job, node, error);
	return -error_for_program(error);
}

int writes_allocate(struct request *request)
{
	const struct fuse_fallocate_in *in = request->body;
	const struct handle *handle = handle_of(request->node, in->fh);
	if (handle == NULL)
		return -EBADF;
	freshness_before_allocation(request, in->offset + in->length);
	int result = checked(fallocate(handle->fd, (int)in->mode, (off_t)in->offset, (off_t)in->length));
	cache_on_allocated(request->node, result < 0 || (in->mode & FALLOC_FL_KEEP_SIZE) ? 0 : in->offset + in->length);
	changes_read(request->node);
	return result;
}
