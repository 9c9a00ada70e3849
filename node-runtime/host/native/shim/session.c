/* Keeps home's NFS mounts between the jobs of one user, and gives each job clones of them. */
#define _GNU_SOURCE
#include "session.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"
#include "launcher.h"
#include "mounts.h"
#include "refresh.h"

/* The session's mounts are numbered entries of a tmpfs at this path, which then becomes its root. */
#define SESSION_ROOT "/tmp"

enum { FD_AGENT = 3 };
/* For open_tree(2) and move_mount(2), which not every C library has. */
enum { OPEN_TREE = 428, MOVE_MOUNT = 429, TREE_CLONE = 1, FROM_DESCRIPTOR = 0x04, TO_LINK_TARGET = 0x10 };

static int fail(const char *stage)
{
	printf("failed %.300s %d %s\n", stage, errno, strerror(errno));
	return 1;
}

/* Applies a copy of the record, because parsing changes it. */
static int mount_record(const struct spec *spec, const char *record)
{
	static struct spec single;
	const char *what;
	char *copy = strdup(record);
	single.root = SESSION_ROOT;
	single.overlayns = spec->overlayns;
	single.mounts = (struct string_list){ &copy, 1 };
	return copy == NULL ? -1 : mounts_make(&single, &what);
}

/* The target of record N is /N. A mount of home can be a single file, which needs a file as its mount point. */
static int mount_numbered(const struct spec *spec, size_t number)
{
	char point[64];
	snprintf(point, sizeof point, SESSION_ROOT "/%zu", number);
	if (mkdir(point, 0700) < 0)
		return -1;
	int result = mount_record(spec, spec->mounts.at[number]);
	if (result == 0 || errno != ENOTDIR)
		return result;
	return rmdir(point) < 0 || mknod(point, S_IFREG | 0600, 0) < 0 ? -1 : mount_record(spec, spec->mounts.at[number]);
}

/*
 * Keeps the names that every job looks up in the dentry cache, which saves a round trip for each. The client still
 * checks them against the root directory. Their own attributes do not matter: they are covered, or are symbolic links.
 */
static void pin_names(const struct spec *spec)
{
	static const char *const links[] = { "/0/bin", "/0/sbin", "/0/lib", "/0/lib64" };
	struct stat state;
	for (size_t i = 0; i < spec->args.count; i++)
		open(spec->args.at[i], O_PATH | O_NOFOLLOW);
	for (size_t i = 0; i < sizeof links / sizeof links[0]; i++)
		if (lstat(links[i], &state) == 0 && S_ISLNK(state.st_mode))
			open(links[i], O_PATH | O_NOFOLLOW);
}

static int serve_refreshes(void)
{
	FILE *requests = fdopen(FD_AGENT, "r");
	char *line = NULL;
	size_t capacity = 0;
	while (requests != NULL && getline(&line, &capacity, requests) > 0) {
		refresh_held(line + 1);
		if (write_all(FD_AGENT, refresh_mounts(line[0] == 'a') < 0 ? "n" : "y", 1) < 0)
			break;
	}
	return 0;
}

int session_hold(struct spec *spec, char **args)
{
	(void)args;
	int machine = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
	/* Home checks access with the user's own permissions, which include the supplementary groups. */
	if (setgroups(spec->group_count, spec->groups) < 0)
		return fail("groups");
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("session", SESSION_ROOT, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700,size=4k") < 0)
		return fail("mount namespace");
	for (size_t i = 0; i < spec->mounts.count; i++)
		if (mount_numbered(spec, i) < 0)
			return fail("nfs4");
	if (mkdir(SESSION_ROOT "/proc", 0700) < 0 || mount("proc", SESSION_ROOT "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0)
		return fail("/proc");
	/* The copies of this machine's mounts would keep its disks busy. */
	if (mounts_enter(SESSION_ROOT) < 0)
		return fail("root");
	if (launcher_start(spec, machine, "/launch") < 0)
		return fail("launcher");
	pin_names(spec);
	if (printf("mounted %d\n", getpid()) < 0 || fflush(stdout) != 0)
		return 1;
	return serve_refreshes();
}

/* Only a process in a mount's namespace may clone it. Returns the detached clone, or -1 with errno. */
static int clone_from(const char *namespace, const char *source)
{
	int here = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC), there = open(namespace, O_RDONLY | O_CLOEXEC);
	int root = open("/", O_PATH | O_CLOEXEC), tree = -1;
	if (here >= 0 && there >= 0 && root >= 0 && setns(there, CLONE_NEWNS) == 0) {
		tree = (int)syscall(OPEN_TREE, AT_FDCWD, source, TREE_CLONE | O_CLOEXEC);
		int error = errno;
		/* setns(2) also moves the root directory to that of the namespace, which need not have been ours. */
		if (setns(here, CLONE_NEWNS) < 0 || fchdir(root) < 0 || chroot(".") < 0)
			return -1;
		errno = error;
	}
	int error = errno;
	close(here);
	close(there);
	close(root);
	errno = error;
	return tree;
}

int session_clone(const char *namespace, const char *source, const char *at)
{
	int tree = clone_from(namespace, source);
	if (tree < 0)
		return -1;
	int result = (int)syscall(MOVE_MOUNT, tree, "", AT_FDCWD, at, FROM_DESCRIPTOR | TO_LINK_TARGET);
	int error = errno;
	close(tree);
	errno = error;
	return result;
}
