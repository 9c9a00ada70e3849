/* The shim's calls for the jobs on the server's host. */
#define _GNU_SOURCE
#include "jobs.h"

#include <errno.h>
#include <string.h>

#include "handover.h"
#include "job-records.h"
#include "locks.h"
#include "mapped-locks.h"
#include "notes.h"
#include "pids/read-pids.h"
#include "unreached/claims.h"
#include "unreached/fifos.h"

static int describe_job(struct homefs_job *job, uint32_t caller)
{
	uint32_t id = job->id == 0 ? caller : job->id, actions = job->actions;
	int is_own = job->id == 0;

	job_records_describe(id, job);
	job->mappable_files = handles_count_mappable(id);
	job->lock_holders = handover_count(id, (actions & HOMEFS_OWN_LOCKS) != 0);
	job->actions = fifos_are_shared(id) ? HOMEFS_SHARES_FIFO : 0;
	claims_check();
	if ((actions & HOMEFS_FORGET) || ((actions & HOMEFS_FORGET_IF_FLUSHED) && job->mappable_files == 0)) {
		job_records_forget(id);
		claims_end(id);
	}
	if (!is_own || !notes_exist(id))
		return 0;
	job->actions |= HOMEFS_HAS_NOTES;
	if (job->error == 0 && notes_fail(id))
		job->error = HOMEFS_NOTED;
	return 0;
}

static int introduce_job(struct homefs_introduction *introduction, uint32_t caller)
{
	if (introduction->job.id == 0)
		introduction->job.id = caller;
	job_records_introduce(introduction);
	return 0;
}

static int meet(const struct homefs_meeting *meeting, uint32_t job)
{
	if (meeting->count > MAX_MET_PIDS)
		return -EINVAL;
	read_pids_show(job, meeting->pids, meeting->count);
	return 0;
}

static int run_call(struct request *request, void *argument)
{
	const struct fuse_ioctl_in *in = request->body;
	struct handle *handle = handle_of(request->node, in->fh);
	uint32_t shim = request->head->pid;
	if (handle != NULL)
		handle->seen_by = shim;
	switch (in->cmd) {
	case (uint32_t)HOMEFS_JOB:
		return describe_job(argument, request->head->gid);
	case (uint32_t)HOMEFS_INTRODUCE:
		return introduce_job(argument, request->head->gid);
	case (uint32_t)HOMEFS_LOCK_DIRECTORY:
		return locks_set_directory(request, in->fh,
		                           ((const struct homefs_directory_lock *)argument)->operation);
	case (uint32_t)HOMEFS_MEET:
		return meet(argument, request->head->gid);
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
