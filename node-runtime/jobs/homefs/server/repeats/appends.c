/* tools/commands/batch/appended-files.ts reads the records. Each is on the disk before the append. */
#define _GNU_SOURCE
#include "appends.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../extents.h"
#include "../confined/grant-paths.h"
#include "../deputies.h"
#include "../handles.h"
#include "logging.h"
#include "native/io.h"

enum { REMOVALS = 256 };

/* The hashes of the last names that jobs have removed. A new file of that name begins empty in each try. */
static uint64_t removals[REMOVALS];

static uint64_t removal_of(const struct request *request)
{
	return extents_hash(request->name, strlen(request->name)) ^ (request->node->identity.inode << 32) ^
	       command_of(request->head->gid);
}

static int is_harmless(const char *path)
{
	static const char *const LOGS[] = { LOG_NAMES };
	const char *name = strrchr(path, '/'), *hidden = strstr(path, "/.");
	for (size_t i = 0; name != NULL && i < sizeof LOGS / sizeof LOGS[0]; i++)
		if (fnmatch(LOGS[i], name + 1, 0) == 0)
			return 1;
	return hidden != NULL && hidden != name;
}

/* Returns 0 or an errno. A record that is full counts as one of any file. */
static int record(const char *name, const char *path)
{
	char known[MAX_APPENDS_BYTES];
	mode_t mask = umask(0);
	int fd = openat(logs_directory, name, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600), result = 0;
	umask(mask);
	ssize_t length = fd < 0 ? -1 : read_some(fd, known, sizeof known);
	size_t bytes = strlen(path) + 1;
	if (length < 0 || ((size_t)length < sizeof known && memmem(known, (size_t)length, path, bytes) == NULL &&
	                   (write_all(fd, path, bytes) < 0 || fsync(fd) < 0 || fsync(logs_directory) < 0)))
		result = errno;
	close(fd);
	return result;
}

void appends_check(const struct request *request)
{
	char path[PATH_BYTES], name[DEPUTY_TEXT_BYTES];
	const struct fuse_write_in *in = request->body;
	struct handle *handle =
		request->head->opcode == FUSE_WRITE && (in->flags & O_APPEND) ? handle_of(request->node, in->fh) : NULL;
	if (handle == NULL || handle->has_appended || logs_directory < 0)
		return;
	handle->has_appended = 1;
	if (deputy_record_name(handle->job, name) == 0 && request->node->emptied_by != command_of(handle->job) &&
	    !is_harmless(job_path_of(request->node, NULL, path)) && handle->error == 0)
		handle->unrecorded_error = record(name, path);
}

void appends_note(const struct request *request, int result)
{
	uint32_t opcode = request->head->opcode;
	const struct fuse_setattr_in *change = request->body;
	uint32_t flags = opcode == FUSE_OPEN || opcode == FUSE_CREATE ? *(const uint32_t *)request->body : 0;
	if (opcode == FUSE_UNLINK && result == 0)
		removals[removal_of(request) % REMOVALS] = removal_of(request);
	if (result < 0)
		return;
	if ((flags & O_TRUNC) || (opcode == FUSE_SETATTR && (change->valid & FATTR_SIZE) && change->size == 0) ||
	    (opcode == FUSE_CREATE &&
	     ((flags & O_EXCL) || removals[removal_of(request) % REMOVALS] == removal_of(request))))
		request->subject->emptied_by = command_of(request->head->gid);
}
