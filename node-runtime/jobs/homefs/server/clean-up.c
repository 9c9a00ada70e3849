/* Decides what a job may still do after one of its writes has failed. */
#define _GNU_SOURCE
#include "clean-up.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "../subpaths.h"
#include "cache/names.h"
#include "deputies.h"

/* A lock file holds little more than a PID and a host name. */
enum { MAX_LOCK_BYTES = 256 };
/* The kernel stamps files with a clock that lags by up to one tick. */
enum { CLOCK_TICK_MS = 10 };

static struct node *node_named(const struct node *directory, const char *text)
{
	const struct name *name = name_find(directory, text);

	return name == NULL ? NULL : name->node;
}

/* No server knows who has created a file while the job was on another host, so the time of birth decides for those. */
static int is_made_by(const struct job_record *job, const struct node *node)
{
	uint64_t born_ms = node->identity.birth / 1000000;

	if (node->is_renamed || node->has_creator)
		return !node->is_renamed && node->creator == command_of(job->known.job.id);
	return job->known.started_ms != 0 && born_ms + CLOCK_TICK_MS >= job->known.started_ms &&
	       born_ms <= job->arrived_ms;
}

static int is_temporary(const struct job_record *job, const char *path)
{
	return below(path, job->known.temporary[0] == 0 ? "/tmp" : job->known.temporary) != NULL;
}

static int may_remove(const struct request *request, const struct job_record *job)
{
	struct node *node = node_named(request->node, request->name);
	struct file_state state;
	char path[sizeof job->known.job.path];

	if (node == NULL || node_fd(node) < 0 || file_state_at(request->fd, request->name, &state) < 0 ||
	    !node_matches(node, &state))
		return 0;
	job_records_path(node->volume, node->fd, path, sizeof path);
	/* After a conflict with another writer, the file is not damaged. */
	if ((int)job->known.job.error == job->refusal && strcmp(path, job->known.job.path) == 0)
		return 1;
	if (!is_made_by(job, node))
		return 0;
	int is_lock = state.attributes.size <= MAX_LOCK_BYTES &&
	              (node->is_exclusive || !node->has_creator || is_made_by(job, request->node));
	return !S_ISREG(node->identity.type) || state.attributes.size == 0 || node->is_cut || is_lock ||
	       is_temporary(job, path);
}

static int is_exclusive(const struct request *request)
{
	uint32_t opcode = request->head->opcode;

	return opcode == FUSE_MKDIR || opcode == FUSE_SYMLINK ||
	       (opcode == FUSE_CREATE && (((const struct fuse_create_in *)request->body)->flags & O_EXCL));
}

int clean_up_includes(const struct request *request, const struct job_record *job)
{
	uint32_t opcode = request->head->opcode;

	if (opcode == FUSE_UNLINK || opcode == FUSE_RMDIR)
		return may_remove(request, job);
	if (opcode == FUSE_WRITE || opcode == FUSE_OPEN)
		return (request->node->identity.inode ^ job->known.stderr_inode) << (64 - INODE_BITS) == 0 &&
		       job->known.stderr_inode != 0;
	return 0;
}

void clean_up_note(const struct request *request, int result)
{
	uint32_t opcode = request->head->opcode;

	if (result < 0 || !host_caches)
		return;
	if (opcode == FUSE_MKDIR || opcode == FUSE_SYMLINK || opcode == FUSE_MKNOD) {
		request->subject->has_creator = 1;
		request->subject->creator = command_of(request->head->gid);
	}
	if (is_exclusive(request))
		request->subject->is_exclusive = 1;
	/* The file may have replaced an input, and then holds its only copy. */
	if (opcode == FUSE_RENAME || opcode == FUSE_RENAME2) {
		const struct fuse_rename_in *in = request->body;
		const struct node *directory = node_at(request->ticket.volume, in->newdir);
		struct node *moved = directory == NULL ? NULL : node_named(directory, request->second);
		if (moved != NULL && S_ISREG(moved->identity.type))
			moved->is_renamed = 1;
	}
}
