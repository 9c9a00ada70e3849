/* A job is logged while its user's directory has a link with its id. */
#define _GNU_SOURCE
#include "logging.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../subpaths.h"
#include "../cache/lifetimes.h"
#include "../cache/names.h"
#include "../confined/grant-paths.h"
#include "../handles.h"
#include "native/undo/undo-log.h"

enum { EXCHANGE = 2 };

int logs_directory = -1;

void logging_open(const struct account *account)
{
	char path[sizeof UNDO_DIR + 16];
	snprintf(path, sizeof path, UNDO_DIR "/%u", account->uid);
	mkdir(path, 0700);
	logs_directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (logs_directory >= 0 && fchown(logs_directory, account->uid, account->gid) < 0)
		die("cannot open %s: %s", path, strerror(errno));
}

static struct undo_log *log_of(uint32_t job)
{
	char link[16];
	snprintf(link, sizeof link, "%08x", job);
	return job == 0 ? NULL : undo_file_find(logs_directory, link);
}

/* A file that leaves a cache counts as new, unless the cache had it at the checkpoint. Its name there may be gone. */
static int is_new_in_cache(const struct undo_log *log, int fd, const char *path)
{
	struct undo_state file, own;
	return is_cache_path(path) && undo_state_at(fd, "", &file) == 0 && undo_state_at(log->fd, "", &own) == 0 &&
	       !S_ISDIR(file.mode) && own.birth != 0 && file.birth > own.birth;
}

/* The node's descriptor may belong to a name that is gone, while the file has another one. */
static const char *path_of_file(const struct node *node, char *path)
{
	const char *last = strrchr(job_path_of(node, NULL, path), ' ');
	const struct name *name = last != NULL && strcmp(last, " (deleted)") == 0 ? node_name(node) : NULL;
	return name == NULL || node_fd(name->parent) < 0 ? path : job_path_of(name->parent, name->text, path);
}

/* A file that cannot be examined must not pass for a missing one. */
static int open_name(struct undo_log *log, int directory, const char *name, const char *path)
{
	int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		undo_forbid(log, UNDO_IMPOSSIBLE, path);
	return fd;
}

static struct undo_range range_of(const struct request *request)
{
	const struct fuse_write_in *write = request->body;
	const struct fuse_setattr_in *change = request->body;
	const struct fuse_fallocate_in *space = request->body;
	switch (request->head->opcode) {
	case FUSE_WRITE:
	case OPCODE_MERGE:
		if (request->head->opcode == FUSE_WRITE && (write->flags & O_APPEND))
			return (struct undo_range){ 0 };
		return (struct undo_range){ write->offset, write->offset + write->size };
	case FUSE_SETATTR:
		return (struct undo_range){ change->valid & FATTR_SIZE ? change->size : UINT64_MAX, UINT64_MAX };
	case FUSE_FALLOCATE:
		return (struct undo_range){ space->offset,
			                    space->mode > FALLOC_FL_KEEP_SIZE ? space->offset + space->length : 0 };
	case FUSE_SETXATTR: /* An ACL changes the mode. */
	case FUSE_REMOVEXATTR:
		return (struct undo_range){ 0 };
	default:
		return (struct undo_range){ 0, UINT64_MAX };
	}
}

static int change_file(struct undo_log *log, struct request *request, operation *run, int fd, const char *path)
{
	undo_before_change(log, fd, path, range_of(request), 0);
	int result = run(request);
	undo_after_change(log, fd);
	return result;
}

static struct node *second_node(const struct request *request)
{
	struct node *node = node_at(request->ticket.volume, *(const uint64_t *)request->body);
	return node == NULL || node_fd(node) < 0 ? NULL : node;
}

static int add_name(struct undo_log *log, struct request *request, operation *run, const char *path)
{
	char other[PATH_BYTES];
	uint32_t opcode = request->head->opcode;
	const struct node *source = opcode == FUSE_LINK ? second_node(request) : NULL;
	int existing = open_name(log, request->fd, request->name, path), result;
	if (existing >= 0) {
		int empties =
			opcode == FUSE_CREATE && (((const struct fuse_create_in *)request->body)->flags & O_TRUNC);
		result = empties ? change_file(log, request, run, existing, path) : run(request);
		close(existing);
		return result;
	}
	if (source != NULL && is_new_in_cache(log, source->fd, path_of_file(source, other)))
		source = NULL;
	undo_before_name(log, request->fd, path);
	undo_before_add(log, path, source == NULL ? -1 : source->fd, source == NULL ? NULL : other);
	result = run(request);
	/* Somebody else may have created the file in between. */
	int is_added = result >= 0 && (opcode != FUSE_CREATE || request->opened->has_created);
	undo_after_name(log, is_added, request->fd, request->name);
	if (result >= 0 && !is_added)
		undo_forbid(log, UNDO_SHARED, path);
	return result;
}

static int remove_name(struct undo_log *log, struct request *request, operation *run, const char *path)
{
	int fd = open_name(log, request->fd, request->name, path);
	undo_before_name(log, request->fd, path);
	undo_before_remove(log, fd, path, NULL);
	close(fd);
	int result = run(request);
	undo_after_name(log, result >= 0, request->fd, request->name);
	return result;
}

/* A file that enters a cache counts as removed. */
static int move_name(struct undo_log *log, struct request *request, operation *run, const char *from)
{
	char to[PATH_BYTES];
	struct stat moved, replaced;
	const struct node *directory = second_node(request);
	uint32_t flags =
		request->head->opcode == FUSE_RENAME2 ? ((const struct fuse_rename2_in *)request->body)->flags : 0;
	if (directory == NULL || fstatat(request->fd, request->name, &moved, AT_SYMLINK_NOFOLLOW) < 0 ||
	    (is_cache_path(job_path_of(directory, request->second, to)) && is_cache_path(from)))
		return run(request);
	if (is_cache_path(to) && !S_ISDIR(moved.st_mode) && !(flags & EXCHANGE))
		return remove_name(log, request, run, from);
	int source = open_name(log, request->fd, request->name, from);
	int target = open_name(log, directory->fd, request->second, to);
	/* Two names of one file both stay. */
	int has_effect = fstat(target, &replaced) < 0 || replaced.st_ino != moved.st_ino;
	if (flags & EXCHANGE) {
		undo_forbid(log, UNDO_IMPOSSIBLE, from);
	} else if (has_effect) {
		undo_before_name(log, request->fd, from);
		undo_before_name(log, directory->fd, to);
		undo_before_remove(log, target, to, NULL);
		if (is_new_in_cache(log, source, from))
			undo_before_add(log, to, -1, NULL);
		else
			undo_before_move(log, source, from, to);
	}
	close(source);
	close(target);
	int fd = fcntl(directory->fd, F_DUPFD_CLOEXEC, 0), result = run(request);
	undo_after_name(log, result >= 0, fd, request->second);
	close(fd);
	return result;
}

/* The jobs of a host share mapped pages, so a writeback may have the stores of any of them. */
static void note_shared_mapping(const struct node *node, uint32_t job)
{
	char path[PATH_BYTES];
	struct undo_log *log;
	int is_shared = 0;
	for (struct handle *each = NULL; (each = handles_next_mappable(node, each)) != NULL;)
		is_shared |= each->job != job;
	for (struct handle *each = NULL; is_shared && (each = handles_next_mappable(node, each)) != NULL;)
		if ((log = log_of(each->job)) != NULL && !is_cache_path(job_path_of(node, NULL, path)))
			undo_note_shared(log, node->fd, path);
}

/* Returns 0 if the request changes nothing that is logged. */
static uint32_t job_of(const struct request *request)
{
	uint32_t opcode = request->head->opcode;
	const struct handle *handle;
	if (request->flags & (FLAG_RESIZING | FLAG_RENAMING))
		return 0;
	if (opcode == FUSE_WRITE || opcode == OPCODE_MERGE)
		return (handle = handle_of(request->node, ((const struct fuse_write_in *)request->body)->fh)) == NULL
		               ? 0
		               : handle->job;
	if (opcode == FUSE_OPEN)
		return ((const struct fuse_open_in *)request->body)->flags & O_TRUNC ? request->head->gid : 0;
	return is_change(opcode) && opcode != FUSE_TMPFILE_OPCODE ? request->head->gid : 0;
}

int logging_run(struct request *request, operation *run)
{
	char path[PATH_BYTES];
	uint32_t opcode = request->head->opcode, job = job_of(request);
	if (opcode == OPCODE_MERGE && request->node->opened[O_RDWR] > 1)
		note_shared_mapping(request->node, job);
	struct undo_log *log = log_of(job);
	if (log == NULL)
		return run(request);
	/* The kernel then copies with plain writes. */
	if (opcode == FUSE_COPY_FILE_RANGE)
		return -EOPNOTSUPP;
	if (request->name == NULL || opcode == FUSE_SETXATTR || opcode == FUSE_REMOVEXATTR)
		return is_cache_path(path_of_file(request->node, path))
		               ? run(request)
		               : change_file(log, request, run, request->node->fd, path);
	job_path_of(request->node, request->name, path);
	if (opcode == FUSE_RENAME || opcode == FUSE_RENAME2)
		return move_name(log, request, run, path);
	if (is_cache_path(path))
		return run(request);
	return (opcode == FUSE_UNLINK || opcode == FUSE_RMDIR ? remove_name : add_name)(log, request, run, path);
}
