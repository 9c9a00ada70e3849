/* Checks each request of a confined host, and notes the refusals. */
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
#include "grant-paths.h"
#include "links.h"

enum { EXCHANGE = 2 };

void confinement_start(void)
{
	if (rule_count > 0)
		landlock_restrict_self(notes_directory);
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

/* By hiding a path, the user has said that her jobs can do without it. */
static int refuse(const struct request *request, const char *kind, const char *path)
{
	if (strcmp(kind, "read") == 0 || (!is_harmless(path) && grant_kind_of(path) != RULE_HIDE))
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
	if (result == 0 && is_configuration(job_path_of(old, NULL, directory)))
		return refuse(request, "configuration", directory);
	/* No read-only mount covers a file that is newer than the server, so the kernel would allow this. */
	if (result == 0 && !grant_allows_writing(grant_kind_of(directory)))
		return -EXDEV;
	if (result != 0 || !S_ISLNK(old->identity.type) || grant_kind_of(path) == RULE_PRIVATE)
		return result;
	job_path_of(request->node, NULL, directory);
	return move_leads_out(old->fd, "", directory, request->name) ? refuse(request, "link", path) : 0;
}

static int check_rename(const struct request *request, const struct node *other, const char *path)
{
	char from[PATH_BYTES], to[PATH_BYTES], new_path[PATH_BYTES];
	const struct fuse_rename2_in *in = request->body;
	struct stat state;
	int result = check_name(request, path);
	if (result != 0 || (result = check_name(request, job_path_of(other, request->second, new_path))) != 0)
		return result;
	if (grant_kind_of(new_path) != RULE_WRITE)
		return grant_kind_of(new_path) == RULE_PRIVATE ? 0 : refuse(request, "write", new_path);
	int is_exchange = request->head->opcode == FUSE_RENAME2 && (in->flags & EXCHANGE);
	/* A directory that keeps its parent need not be searched. */
	if (other == request->node && !is_exchange &&
	    fstatat(request->fd, request->name, &state, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(state.st_mode))
		return 0;
	job_path_of(request->node, NULL, from);
	job_path_of(other, NULL, to);
	int leads_out = move_leads_out(request->fd, request->name, to, request->second) ||
	                (is_exchange && move_leads_out(other->fd, request->second, from, request->name));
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
	return opcode == FUSE_RENAME || opcode == FUSE_RENAME2 || opcode == FUSE_LINK;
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

static int check_change(const struct request *request, const char *path)
{
	char directory[PATH_BYTES];
	uint32_t opcode = request->head->opcode;
	enum rule_kind kind = grant_kind_of(path);
	if (opcode == FUSE_OPEN && (((const struct fuse_open_in *)request->body)->flags & O_RDWR) &&
	    !grant_allows_reading(kind) && access(FD_PATH(request->fd), R_OK) == 0)
		refuse(request, "read", path);
	if (!grant_allows_writing(kind))
		return refuse_change(request, path);
	if (has_second_node(opcode))
		return check_second_node(request, path);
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
	    ((opcode == FUSE_RENAME || opcode == FUSE_RENAME2) && (request->flags & FLAG_RENAMING)))
		return 0;
	/* These two use files that are already open for writing. */
	return is_change(opcode) && opcode != FUSE_FALLOCATE && opcode != FUSE_COPY_FILE_RANGE;
}

/* Returns 0 or a negative errno. Landlock refuses the opens too, but does not cover the other calls. */
static int check_reading(const struct request *request, const char *path)
{
	uint32_t opcode = request->head->opcode;
	enum rule_kind kind = grant_kind_of(path);
	if (opcode == FUSE_LOOKUP || grant_allows_reading(kind))
		return opcode == FUSE_LOOKUP && kind == RULE_HIDE ? -ENOENT : 0;
	if (opcode == FUSE_GETXATTR || opcode == FUSE_LISTXATTR)
		return opcode == FUSE_GETXATTR ? -ENODATA : -EOPNOTSUPP;
	int opens = opcode == FUSE_OPEN || opcode == FUSE_OPENDIR ||
	            (opcode == FUSE_ACCESS && (((const struct fuse_access_in *)request->body)->mask & R_OK));
	if (opens ? is_only_passable(request->node) : opcode != FUSE_READ && opcode != FUSE_READDIR)
		return 0;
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
	if (result >= 0 && (opcode == FUSE_RENAME || opcode == FUSE_RENAME2) && !(request->flags & FLAG_RENAMING)) {
		const struct node *directory = node_at(request->ticket.volume, *(const uint64_t *)request->body);
		if (directory != NULL)
			note(request, "created", job_path_of(directory, request->second, other));
	}
}

static int check_and_run(struct request *request, operation *run)
{
	char path[PATH_BYTES];
	uint32_t opcode = request->head->opcode;
	if (has_left_grant(request->node))
		return -ESTALE;
	int is_attribute = opcode == FUSE_GETXATTR || opcode == FUSE_SETXATTR || opcode == FUSE_REMOVEXATTR;
	job_path_of(request->node, is_attribute ? NULL : request->name, path);
	int result = asks_for_change(request) ? check_change(request, path) : check_reading(request, path);
	if (result == 0)
		result = run(request);
	if (grant_kind_of(path) == RULE_PRIVATE)
		note_private(request, path, result);
	if (result != -EROFS || grant_kind_of(path) == RULE_WRITE)
		return result;
	/* matplotlib ignores its settings in a directory that it believes to be read-only. */
	return opcode == FUSE_ACCESS ? 0 : refuse_change(request, path);
}

int confinement_run(struct request *request, operation *run)
{
	if (rule_count == 0 || request->fd < 0)
		return run(request);
	/* Another server of the user could otherwise move a directory between the check of a link and its creation. */
	int concerns_links = has_second_node(request->head->opcode) || request->head->opcode == FUSE_SYMLINK;
	while (concerns_links && flock(notes_directory, LOCK_EX) < 0)
		if (errno != EINTR)
			return -errno;
	int result = check_and_run(request, run);
	if (concerns_links)
		flock(notes_directory, LOCK_UN);
	return result;
}
