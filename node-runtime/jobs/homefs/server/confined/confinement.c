/* Checks each request of a host against the user's rules, and notes the refusals. */
#define _GNU_SOURCE
#include "confinement.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../landlock.h"
#include "../notes.h"
#include "../repeats/logging.h"
#include "defaults.h"
#include "grant-paths.h"
#include "links.h"

enum { EXCHANGE = 2 };

void confinement_start(void)
{
	if (rule_count > 0 && !grant_is_default())
		landlock_restrict_self(notes_directory, logs_directory);
}

/* Python and Java write these on the side, and no result depends on them. */
static int is_harmless(const char *path)
{
	return strstr(path, "/__pycache__") != NULL || strstr(path, "/hsperfdata_") != NULL;
}

static void note(const struct request *request, const char *kind, const char *path)
{
	if (!is_harmless(path))
		note_add(request->head->gid, kind, path);
}

/*
 * By hiding a path, a confined user has said that her jobs can do without it. A refusal to root fails only a restore,
 * after which the job goes on where it was.
 */
static int refuse(const struct request *request, const char *kind, const char *path)
{
	if (grant_is_default() && request->head->uid != getuid())
		return -EACCES;
	if (grant_is_default() && defaults_is_optional(path))
		note(request, "optional", path);
	else if (strcmp(kind, "read") == 0 ||
	         (!is_harmless(path) && (grant_is_default() || grant_kind_of(path) != RULE_HIDE)))
		note_failure(request->head->gid, kind, path);
	return -EACCES;
}

/* The kernel lets a process rename or remove a mount point of another namespace, which every rule's path is. */
static int check_name(const struct request *request, const char *path)
{
	if (is_configuration(path))
		return refuse(request, "configuration", path);
	return grant_leads_to_rule(path) ? refuse(request, "write", path) : 0;
}

static int check_hard_link(const struct request *request, const struct node *old, const char *path)
{
	char directory[PATH_BYTES];
	int result = check_name(request, path);
	if (result != 0)
		return result;
	if (is_configuration(job_path_of(old, NULL, directory)))
		return refuse(request, "configuration", directory);
	/* No read-only mount covers a file that is newer than the server, so the kernel would allow this. */
	if (!grant_allows_writing(kind_in_grant(old, NULL, directory, 0)))
		return grant_is_default() ? refuse(request, "write", directory) : -EXDEV;
	if (grant_is_default() || !S_ISLNK(old->identity.type) || grant_kind_of(path) == RULE_PRIVATE)
		return 0;
	job_path_of(request->node, NULL, directory);
	return move_leads_out(old->fd, "", directory, request->name) ? refuse(request, "link", path) : 0;
}

static int is_rename(uint32_t opcode)
{
	return opcode == FUSE_RENAME || opcode == FUSE_RENAME2;
}

static int is_exchange(const struct request *request)
{
	return request->head->opcode == FUSE_RENAME2 &&
	       (((const struct fuse_rename2_in *)request->body)->flags & EXCHANGE);
}

static int names_directory(const struct request *request)
{
	struct stat state;
	uint32_t opcode = request->head->opcode;
	if (!is_rename(opcode))
		return opcode == FUSE_MKDIR || opcode == FUSE_RMDIR;
	return fstatat(request->fd, request->name, &state, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(state.st_mode);
}

/* Only in a hidden entry does the lock keep another server from putting a file in the place of the directory. */
static int check_default_rename(const struct request *request, const struct node *other, const char *path,
                                const char *new_path)
{
	int is_hidden = defaults_is_hidden(path), becomes_hidden = defaults_is_hidden(new_path);
	int moves_directory = is_hidden && names_directory(request);
	if (kind_in_grant(other, request->second, new_path, moves_directory && !is_exchange(request)) != RULE_WRITE)
		return refuse(request, "write", new_path);
	/* This is the answer of a file system that cannot exchange. */
	if (is_exchange(request) && is_hidden != becomes_hidden)
		return -EINVAL;
	struct named_file moved = { request->fd, request->name, path };
	return moves_directory && !becomes_hidden && defaults_holds_closed_file(moved) ? refuse(request, "write", path)
	                                                                               : 0;
}

static int check_rename(const struct request *request, const struct node *other, const char *path)
{
	char from[PATH_BYTES], to[PATH_BYTES], new_path[PATH_BYTES];
	int result = check_name(request, path);
	if (result != 0 || (result = check_name(request, job_path_of(other, request->second, new_path))) != 0)
		return result;
	if (grant_is_default())
		return check_default_rename(request, other, path, new_path);
	if (grant_kind_of(new_path) != RULE_WRITE)
		return grant_kind_of(new_path) == RULE_PRIVATE ? 0 : refuse(request, "write", new_path);
	/* A directory that keeps its parent need not be searched. */
	if (other == request->node && !is_exchange(request) && names_directory(request))
		return 0;
	job_path_of(request->node, NULL, from);
	job_path_of(other, NULL, to);
	int leads_out = move_leads_out(request->fd, request->name, to, request->second) ||
	                (is_exchange(request) && move_leads_out(other->fd, request->second, from, request->name));
	return leads_out ? refuse(request, "link", new_path) : 0;
}

static int check_second_node(const struct request *request, const char *path)
{
	struct node *other = node_at(request->ticket.volume, *(const uint64_t *)request->body);
	if (other == NULL || node_fd(other) < 0 || has_left_grant(other))
		return -ESTALE;
	return request->head->opcode == FUSE_LINK ? check_hard_link(request, other, path)
	                                          : check_rename(request, other, path);
}

static int has_second_node(uint32_t opcode)
{
	return is_rename(opcode) || opcode == FUSE_LINK;
}

/* access(2) knows nothing of Landlock, and tests the mode before the mount. So it tells what a plain program would get.
 */
static int refuse_change(const struct request *request, const char *path)
{
	struct stat state;
	uint32_t opcode = request->head->opcode;
	int creates = opcode == FUSE_MKDIR || opcode == FUSE_MKNOD || opcode == FUSE_SYMLINK;
	if (creates && fstatat(request->fd, request->name, &state, AT_SYMLINK_NOFOLLOW) == 0)
		return -EEXIST;
	if (access(FD_PATH(request->fd), W_OK) == 0 || errno == EROFS ||
	    (fstat(request->fd, &state) == 0 && state.st_uid == getuid()))
		return refuse(request, "write", path);
	return opcode == FUSE_SETATTR ? -EPERM : -EACCES;
}

/* Returns the name in the node to which the request applies, or NULL if it applies to the node itself. */
static const char *file_name_of(const struct request *request)
{
	uint32_t opcode = request->head->opcode;
	return opcode == FUSE_GETXATTR || opcode == FUSE_SETXATTR || opcode == FUSE_REMOVEXATTR ? NULL : request->name;
}

static int check_change(const struct request *request, const char *path)
{
	char directory[PATH_BYTES];
	uint32_t opcode = request->head->opcode;
	/* An exchange could put a file in the place of a hidden directory. */
	int as_directory = names_directory(request) && !is_exchange(request);
	enum rule_kind kind = kind_in_grant(request->node, file_name_of(request), path, as_directory);
	if (opcode == FUSE_OPEN && (((const struct fuse_open_in *)request->body)->flags & O_RDWR) &&
	    !grant_allows_reading(kind) && access(FD_PATH(request->fd), R_OK) == 0)
		refuse(request, "read", path);
	if (!grant_allows_writing(kind))
		return refuse_change(request, path);
	if (has_second_node(opcode))
		return check_second_node(request, path);
	if (grant_is_default())
		return opcode == FUSE_UNLINK || opcode == FUSE_SYMLINK ? check_name(request, path) : 0;
	if (opcode == FUSE_UNLINK || opcode == FUSE_RMDIR)
		return check_name(request, path);
	if (opcode == FUSE_SYMLINK && kind == RULE_WRITE &&
	    link_leads_out(job_path_of(request->node, NULL, directory), request->second))
		return refuse(request, "link", path);
	return is_configuration(path) ? refuse(request, "configuration", path) : 0;
}

/* The client's own requests for a size or for a rename at home change nothing. */
static int asks_for_change(const struct request *request)
{
	uint32_t opcode = request->head->opcode;
	if (opcode == FUSE_OPEN)
		return (((const struct fuse_open_in *)request->body)->flags & (O_WRONLY | O_RDWR | O_TRUNC)) != 0;
	if ((opcode == FUSE_SETATTR && (request->flags & FLAG_RESIZING)) ||
	    (is_rename(opcode) && (request->flags & FLAG_RENAMING)))
		return 0;
	/* These two use files that are already open for writing. */
	return is_change(opcode) && opcode != FUSE_FALLOCATE && opcode != FUSE_COPY_FILE_RANGE;
}

/* Whether the request may pass although the file is closed. Every other one could open it. */
static int reads_nothing(const struct request *request)
{
	switch (request->head->opcode) {
	case FUSE_GETATTR:
	case FUSE_SETATTR:
	case FUSE_READLINK:
	case FUSE_IOCTL:
		return 1;
	case FUSE_ACCESS:
		return grant_is_default() || !(((const struct fuse_access_in *)request->body)->mask & R_OK) ||
		       is_only_passable(request->node);
	case FUSE_OPEN:
	case FUSE_OPENDIR:
		return is_only_passable(request->node);
	default:
		return 0;
	}
}

/* Returns 0 or a negative errno. */
static int check_reading(const struct request *request, const char *path)
{
	uint32_t opcode = request->head->opcode;
	if (opcode == FUSE_LOOKUP || is_rename(opcode))
		return grant_kind_of(path) == RULE_HIDE ? -ENOENT : 0;
	if (grant_allows_reading(kind_in_grant(request->node, NULL, path, 0)) || reads_nothing(request))
		return 0;
	if (opcode == FUSE_GETXATTR || opcode == FUSE_LISTXATTR)
		return opcode == FUSE_GETXATTR ? -ENODATA : -EOPNOTSUPP;
	return access(FD_PATH(request->fd), R_OK) == 0 ? refuse(request, "read", path) : -EACCES;
}

static int is_newer(const struct stat *a, const struct stat *b)
{
	return a->st_mtime != b->st_mtime ? a->st_mtime > b->st_mtime : a->st_mtim.tv_nsec > b->st_mtim.tv_nsec;
}

/* Notes what a job misses or leaves in a private directory, so that it is no silent difference. */
static void note_private(const struct request *request, const char *path, int result)
{
	char other[PATH_BYTES];
	struct stat real, own;
	uint32_t opcode = request->head->opcode;
	if (opcode == FUSE_LOOKUP && result == -ENOENT && faccessat(AT_FDCWD, path, F_OK, 0) == 0)
		note(request, "missed", path);
	if (opcode == FUSE_OPENDIR && grant_leads_to_rule(path))
		note(request, "listed", path);
	if (opcode == FUSE_OPEN && stat(path, &real) == 0 && fstat(request->fd, &own) == 0 && is_newer(&real, &own))
		note(request, "older", path);
	if (result >= 0 && (opcode == FUSE_CREATE || opcode == FUSE_MKDIR))
		note(request, "created", path);
	if (result >= 0 && is_rename(opcode) && !(request->flags & FLAG_RENAMING)) {
		const struct node *directory = node_at(request->ticket.volume, *(const uint64_t *)request->body);
		if (directory != NULL)
			note(request, "created", job_path_of(directory, request->second, other));
	}
}

/* Call it after a change that has succeeded. */
static void mark_private_result(const struct request *request, const char *path)
{
	char new_path[PATH_BYTES];
	uint32_t opcode = request->head->opcode;
	/* Rules that close nothing by its mode let a job change any private file, and that must not stay open. */
	int changes_open_file =
		(opcode == FUSE_OPEN || opcode == FUSE_SETATTR || opcode == FUSE_LINK) && rules[0].kind == RULE_ALL;
	if (is_rename(opcode)) {
		const struct node *directory = node_at(request->ticket.volume, *(const uint64_t *)request->body);
		if (!defaults_is_hidden(path) && defaults_is_hidden(job_path_of(directory, request->second, new_path)))
			defaults_mark((struct named_file){ directory->fd, request->second, new_path });
	} else if ((opcode == FUSE_CREATE || changes_open_file) && defaults_is_hidden(path)) {
		defaults_mark((struct named_file){ request->subject->fd, NULL, path });
	}
}

static int check_and_run(struct request *request, operation *run, const char *path)
{
	int changes = asks_for_change(request);
	int result = changes ? check_change(request, path) : check_reading(request, path);
	if (result == 0)
		result = logging_run(request, run);
	if (grant_is_default()) {
		if (changes && (result >= 0 || result == NO_REPLY))
			mark_private_result(request, path);
		return result;
	}
	if (grant_kind_of(path) == RULE_PRIVATE)
		note_private(request, path, result);
	if (result != -EROFS || grant_kind_of(path) == RULE_WRITE)
		return result;
	/* matplotlib ignores its settings in a directory that it believes to be read-only. */
	return request->head->opcode == FUSE_ACCESS ? 0 : refuse_change(request, path);
}

/* Another server of the user could otherwise move a directory between the check of such a request and its effect. */
static int needs_lock(const struct request *request, const char *path)
{
	uint32_t opcode = request->head->opcode;
	if (grant_is_default())
		return (is_rename(opcode) || opcode == FUSE_RMDIR) && defaults_is_hidden(path);
	return has_second_node(opcode) || opcode == FUSE_SYMLINK;
}

int confinement_run(struct request *request, operation *run)
{
	char path[PATH_BYTES];
	if (rule_count == 0 || request->fd < 0)
		return logging_run(request, run);
	int locks = needs_lock(request, job_path_of(request->node, file_name_of(request), path));
	while (locks && flock(notes_directory, LOCK_EX) < 0)
		if (errno != EINTR)
			return -errno;
	if (locks)
		job_path_of(request->node, file_name_of(request), path);
	int result = has_left_grant(request->node) ? -ESTALE : check_and_run(request, run, path);
	if (locks)
		flock(notes_directory, LOCK_UN);
	return result;
}
