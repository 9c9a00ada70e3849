/* Builds the pid and mount namespaces that confine CRIU during a restore. */
#define _GNU_SOURCE
#include "seal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "../mounts.h"

/* The new root is assembled at this path. */
#define NEW_ROOT "/tmp"

enum { FD_LIFE = 0 };

static int mount_new_root(const char *data)
{
	return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ? -1 : mount("criu", NEW_ROOT, "tmpfs", MS_NOSUID | MS_NODEV, data);
}

/*
 * Pid 1 of the sandbox. It holds nothing of this machine, and exits only when the namespace is empty, because its exit
 * kills all other processes in it.
 */
static void run_sandbox_init(int life, int ready)
{
	char byte;
	prctl(PR_SET_NAME, "above-a-job");
	if (unshare(CLONE_NEWNS) < 0 || mount_new_root("mode=555,size=4k") < 0 || mounts_enter(NEW_ROOT) < 0 || write_all(ready, "", 1) < 0 ||
	    dup2(life, FD_LIFE) < 0 || syscall(SYS_close_range, FD_LIFE + 1, ~0U, 0) < 0)
		_exit(1);
	/* The restored job becomes its child once CRIU has exited. */
	while (read_some(FD_LIFE, &byte, 1) > 0)
		;
	while (wait(NULL) > 0 || errno == EINTR)
		;
	_exit(0);
}

static int status_of(pid_t child)
{
	int status;
	while (waitpid(child, &status, 0) < 0)
		if (errno != EINTR)
			return 1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int seal_pids(void)
{
	int life[2], ready[2];
	char byte;
	if (pipe2(life, O_CLOEXEC) < 0 || pipe2(ready, O_CLOEXEC) < 0 || unshare(CLONE_NEWPID) < 0)
		return -1;
	pid_t first = fork();
	if (first == 0) {
		close(life[1]);
		run_sandbox_init(life[0], ready[1]);
	}
	close(life[0]);
	close(ready[1]);
	if (first < 0 || read_some(ready[0], &byte, 1) != 1)
		return -1;
	close(ready[0]);
	pid_t self = fork();
	if (self > 0)
		_exit(status_of(self));
	close(life[1]);
	return self;
}

/* Creates the parent directories of a path. */
static int make_parents(char *path)
{
	for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		int made = mkdir(path, 0755);
		*slash = '/';
		if (made < 0 && errno != EEXIST)
			return -1;
	}
	return 0;
}

/* Creates an empty directory or file as a mount point. */
static int make_mount_point(const char *destination, int is_directory)
{
	if (is_directory)
		return mkdir(destination, 0755) < 0 && errno != EEXIST ? -1 : 0;
	int file = open(destination, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return file < 0 ? -1 : close(file);
}

/*
 * Makes a path of this machine available at the same path in the sandbox, if it exists. Symbolic links are recreated,
 * regular files are copied, and everything else is bind-mounted read-only.
 */
static int expose(const char *path, unsigned long how, unsigned long flags)
{
	char destination[PATH_MAX], target[PATH_MAX];
	struct stat state;
	if (lstat(path, &state) < 0)
		return errno == ENOENT ? 0 : -1;
	if (snprintf(destination, sizeof destination, "%s%s", NEW_ROOT, path) >= (int)sizeof destination) {
		errno = ENAMETOOLONG;
		return -1;
	}
	if (S_ISLNK(state.st_mode)) {
		ssize_t length = readlink(path, target, sizeof target - 1);
		target[length < 0 ? 0 : length] = 0;
		return length < 0 ? -1 : symlink(target, destination);
	}
	if (make_parents(destination) < 0)
		return -1;
	if (S_ISREG(state.st_mode))
		return copy_file(path, destination, 0600);
	if (make_mount_point(destination, S_ISDIR(state.st_mode)) < 0 || mount(path, destination, NULL, MS_BIND | how, NULL) < 0)
		return -1;
	return mount(NULL, destination, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY | MS_NOSUID | flags, NULL);
}

int seal_files(const struct spec *spec)
{
	/* CRIU with its libraries, its cache of kernel features, and what it reads to detect security modules. */
	static const char *const needed[] = { "/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32", "/etc/ld.so.cache",
		                              "/run/criu.kdat", "/sys", "/sys/kernel/security" };
	if (mount_new_root("mode=755,size=16m") < 0)
		return -1;
	for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++)
		if (expose(needed[i], 0, MS_NODEV) < 0)
			return -1;
	if (expose("/dev/null", 0, MS_NOEXEC) < 0 || expose(spec->root, MS_REC, MS_NODEV) < 0)
		return -1;
	if (mkdir(NEW_ROOT "/tmp", 0700) < 0 || mkdir(NEW_ROOT "/proc", 0555) < 0)
		return -1;
	if (mount("proc", NEW_ROOT "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0)
		return -1;
	return mounts_enter(NEW_ROOT);
}
