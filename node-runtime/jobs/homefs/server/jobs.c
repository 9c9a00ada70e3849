/* What the server knows about each job on its host, and the shim's calls for it. */
#define _GNU_SOURCE
#include "jobs.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "handover.h"
#include "mapped-locks.h"
#include "volumes.h"

enum { MAX_UNSAVED = 4096 };

/* The first failed write of each job. Only the record of a killed job is never taken. */
static struct homefs_job unsaved[MAX_UNSAVED];
static unsigned unsaved_count;
/* The errno of a failure that did not fit in the table. Every job then reports it, so that no loss goes unnoticed. */
static uint32_t unrecorded_error;

static struct homefs_job *unsaved_of(uint32_t job)
{
	for (unsigned i = 0; i < unsaved_count; i++)
		if (unsaved[i].id == job)
			return &unsaved[i];
	return NULL;
}

void jobs_note_unsaved(uint32_t job, const struct node *node, int error)
{
	char below[PATH_MAX] = "";
	if (unsaved_of(job) != NULL)
		return;
	if (unsaved_count == MAX_UNSAVED) {
		unrecorded_error = (uint32_t)error;
		return;
	}
	struct homefs_job *record = &unsaved[unsaved_count++];
	*record = (struct homefs_job){ .id = job, .error = (uint32_t)error };
	/* The volume may be a single file. */
	if (path_in_volume(node->fd, below) < 0 || below[1] == 0)
		*below = 0;
	const char *volume = volumes[node->volume].path == NULL ? "/" : volumes[node->volume].path;
	snprintf(record->path, sizeof record->path, "%.500s%.500s", strcmp(volume, "/") == 0 ? "" : volume, below);
}

static int describe_job(struct homefs_job *job, uint32_t caller)
{
	uint32_t id = job->id == 0 ? caller : job->id, actions = job->actions;
	if ((actions & HOMEFS_OWN_LOCKS) && mapped_locks_are_queued(id))
		return -EAGAIN;
	struct homefs_job *record = unsaved_of(id);
	*job = record != NULL ? *record : (struct homefs_job){ .id = id, .error = unrecorded_error };
	job->mappable_files = handles_count_mappable(id);
	job->lock_holders = handover_count(id, (actions & HOMEFS_OWN_LOCKS) != 0);
	if (record != NULL && (actions & HOMEFS_TAKE_UNSAVED))
		*record = unsaved[--unsaved_count];
	return 0;
}

static int run_call(const struct request *request, void *argument)
{
	const struct fuse_ioctl_in *in = request->body;
	struct handle *handle = handle_of(request->node, in->fh);
	uint32_t shim = request->head->pid;
	if (handle != NULL)
		handle->seen_by = shim;
	switch (in->cmd) {
	case (uint32_t)HOMEFS_JOB:
		return describe_job(argument, request->head->gid);
	case (uint32_t)HOMEFS_LIST_LOCK:
		return handover_list(request->node, in->fh, argument, shim);
	case (uint32_t)HOMEFS_ADOPT:
		return handover_adopt(request->node, in->fh, argument, shim);
	default:
		return mapped_locks_take(request->node, argument, shim);
	}
}

/* Each call answers in the struct that it has sent. */
int jobs_call(struct request *request)
{
	const struct fuse_ioctl_in *in = request->body;
	struct fuse_ioctl_out *out = request->out;
	void *argument = out + 1;
	size_t size = in->cmd >> 16 & 0x3fff; /* _IOC_SIZE, which musl lacks */
	if (!is_homefs_call(in->cmd) || request->data_length < size)
		return -ENOTTY;
	*out = (struct fuse_ioctl_out){ 0 };
	memcpy(argument, request->data, size);
	int result = run_call(request, argument);
	return result < 0 ? result : (int)(sizeof *out + size);
}
