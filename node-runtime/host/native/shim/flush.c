/* Flushes a job's writes on NFS to its home. */
#define _GNU_SOURCE
#include "flush.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int is_home_mount(const struct mntent *mount)
{
	const char *port = strstr(mount->mnt_opts, ",port=");
	int number = port == NULL ? 0 : atoi(port + strlen(",port="));
	int writable = strncmp(mount->mnt_opts, "rw", 2) == 0;
	/* Mounts of other NFS servers are home's responsibility. */
	return strcmp(mount->mnt_type, "nfs4") == 0 && number >= FIRST_NFS_PORT && number <= LAST_NFS_PORT && writable;
}

int flush_files(void)
{
	int error = 0;
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	struct mntent *mount;
	while (mounts != NULL && (mount = getmntent(mounts)) != NULL) {
		if (!is_home_mount(mount))
			continue;
		int top = open(mount->mnt_dir, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (top < 0)
			sync(); /* the user may search this directory but not read it */
		else if (syncfs(top) < 0)
			error = errno;
		close(top);
	}
	if (mounts != NULL)
		endmntent(mounts);
	return error;
}

int flush_directories(char **directories)
{
	int failed = 0;
	for (; *directories != NULL; directories++) {
		int top = open(*directories, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (top < 0 || syncfs(top) < 0) {
			printf("%d %s\n", errno, strerror(errno));
			failed = 1;
		}
		if (top >= 0)
			close(top);
	}
	return failed;
}
