/* Builds a confined user's view of one mount, in a mount namespace that is thrown away. */
#define _GNU_SOURCE
#include "grant-volume.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "grant.h"
#include "subpaths.h"

/* The calls of the newer mount interface, which not every C library has. */
enum { OPEN_TREE = 428, MOVE_MOUNT = 429, SET_MOUNT_ATTRIBUTES = 442 };
enum { TREE_CLONE = 1, RECURSIVE = 0x8000, BOTH_PATHS_EMPTY = 0x44 };

/* The tree is assembled on this directory. Any other would do. */
#define STAGE "/sys"

static const struct account *user;

/* Runs `open_it` in a child with only the user's ids, which FUSE demands. Returns its descriptor or -1. */
static int as_user(int (*open_it)(const char *), const char *path)
{
	int result = dup(STDERR_FILENO), status = 1;
	pid_t child = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0, 0, 0, 0);
	if (child == 0) {
		become(user, "0");
		int fd = open_it(path);
		_exit(fd < 0 || dup2(fd, result) < 0 || close(fd) < 0);
	}
	if (child > 0 && waitpid(child, &status, 0) == child && status == 0)
		return result;
	close(result);
	return -1;
}

/* The copy must leave the peer group of the original, or each mount on it would appear at home too. */
static int copy_of(int fd, int is_writable)
{
	uint64_t attributes[4] = { is_writable ? 0 : MS_RDONLY, 0, MS_PRIVATE, 0 };
	int copy = (int)syscall(OPEN_TREE, fd, "", AT_EMPTY_PATH | TREE_CLONE | O_CLOEXEC);
	if (copy < 0 || syscall(SET_MOUNT_ATTRIBUTES, copy, "", AT_EMPTY_PATH, attributes, sizeof attributes) < 0)
		die("cannot copy a mount: %s", strerror(errno));
	return copy;
}

static int is_directory(int fd)
{
	struct stat state;
	/* Root may be locked out of a mount, which is then a directory. */
	return fstat(fd, &state) < 0 || S_ISDIR(state.st_mode);
}

/* A private directory lacks the mount points for the rules inside it. */
static int make_directory(const char *path)
{
	char parent[2 * PATH_MAX];
	int fd = grant_open_exactly(path);
	if (fd >= 0 || errno != ENOENT)
		return fd;
	snprintf(parent, sizeof parent, "%s", path);
	*strrchr(parent, '/') = 0;
	int at = make_directory(parent);
	mkdirat(at, strrchr(path, '/') + 1, 0700);
	close(at);
	return grant_open_exactly(path);
}

static int make_file(const char *path)
{
	char parent[2 * PATH_MAX];
	snprintf(parent, sizeof parent, "%s", path);
	*strrchr(parent, '/') = 0;
	int at = make_directory(parent);
	mknodat(at, strrchr(path, '/') + 1, S_IFREG | 0600, 0);
	close(at);
	return grant_open_exactly(path);
}

static void mount_on(int copy, int target, const char *path)
{
	if (target < 0 || syscall(MOVE_MOUNT, copy, "", target, "", BOTH_PATHS_EMPTY) < 0)
		die("cannot give %s to confined jobs", path);
	close(copy);
}

/* What the rule with this index adds to the volume. Each descriptor may be -1. */
struct addition {
	/* What home has at the rule's path. */
	int place;
	int copy;
};

static struct addition addition_of(int index, int top, const char *path)
{
	const struct rule *rule = &rules[index];
	const char *inner = below(rule->path, path);
	struct addition none = { -1, -1 };
	/* A read-only rule needs a mount only inside a writable one. */
	int changes_rights =
		grant_allows_writing(rule->kind) || grant_allows_writing(grant_kind_among(rule->path, index));
	if (inner == NULL || (*inner == 0 && rule->kind != RULE_PRIVATE) || rule->kind == RULE_HIDE || !changes_rights)
		return none;
	int place = as_user(grant_open_exactly, rule->path);
	if (place < 0 || mount_id_of(place) != mount_id_of(top))
		return (struct addition){ place, -1 };
	int source = rule->kind == RULE_PRIVATE ? as_user(grant_open_exactly, rule->source) : place;
	return source < 0 ? none : (struct addition){ place, copy_of(source, grant_allows_writing(rule->kind)) };
}

static int assemble(int top, const char *path)
{
	static struct addition additions[MAX_RULES];
	char point[2 * PATH_MAX];
	int base = copy_of(top, grant_kind_of(path) == RULE_WRITE);
	if (!is_directory(top))
		return base;
	for (int i = 0; i < rule_count; i++)
		additions[i] = addition_of(i, top, path);
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
		die("cannot create a mount namespace: %s", strerror(errno));
	mount_on(base, grant_open_exactly(STAGE), path);
	for (int i = 0; i < rule_count; i++) {
		int is_in_private = grant_kind_among(rules[i].path, i) == RULE_PRIVATE;
		if (additions[i].place < 0 || (additions[i].copy < 0 && !is_in_private))
			continue;
		snprintf(point, sizeof point, STAGE "/%s", below(rules[i].path, path));
		int (*make)(const char *) = is_directory(additions[i].place) ? make_directory : make_file;
		int target = as_user(is_in_private ? make : grant_open_exactly, point);
		if (additions[i].copy >= 0)
			mount_on(additions[i].copy, target, rules[i].path);
	}
	return (int)syscall(OPEN_TREE, AT_FDCWD, STAGE, TREE_CLONE | RECURSIVE | O_CLOEXEC);
}

int grant_volume(int top, const char *path, const struct account *account)
{
	int result = dup(STDERR_FILENO), status = 1;
	user = account;
	pid_t child = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0, 0, 0, 0);
	if (child == 0) {
		int tree = assemble(top, path);
		_exit(tree < 0 || dup2(tree, result) < 0 || close(tree) < 0);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0 || status != 0)
		_exit(1);
	return result;
}
