/*
 * mount-store DIRECTORY TARGET: mounts a user's store in the mount namespace that stdin refers to, which is that of one
 * of her jobs. The job cannot see DIRECTORY, so the mount is made here and then attached there.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The musl of Debian 12 lacks these flags. */
enum { CLONE_TREE = 1, FROM_EMPTY_PATH = 4 };

static int failure(const char *what)
{
	perror(what);
	return 1;
}

int main(int argc, char **argv)
{
	struct stat store, target;
	if (argc != 3) {
		fprintf(stderr, "usage: mount-store DIRECTORY TARGET <NAMESPACE\n");
		return 2;
	}
	int tree = (int)syscall(SYS_open_tree, AT_FDCWD, argv[1], CLONE_TREE);
	if (tree < 0 || fstat(tree, &store) < 0)
		return failure(argv[1]);
	if (setns(STDIN_FILENO, CLONE_NEWNS) < 0)
		return failure("setns");
	if (stat(argv[2], &target) < 0)
		return failure(argv[2]);
	if (target.st_dev == store.st_dev && target.st_ino == store.st_ino)
		return 0;
	/* The mount must not propagate to the head's own namespace, whose files hosts can read. */
	if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
		return failure("mount");
	return syscall(SYS_move_mount, tree, "", AT_FDCWD, argv[2], FROM_EMPTY_PATH) < 0 ? failure(argv[2]) : 0;
}
