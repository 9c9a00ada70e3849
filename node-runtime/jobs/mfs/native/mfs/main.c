/*
 * mfs mount DIRECTORY: mounts /mfs (docs/internals/files.md) and serves it until it is unmounted. Only the agent calls
 * it.
 */
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "kernel.h"

int main(int argc, char **argv)
{
	struct rlimit files;
	signal(SIGPIPE, SIG_IGN);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
	if (argc == 3 && strcmp(argv[1], "mount") == 0)
		return kernel_serve(argv[2]);
	fprintf(stderr, "usage: mfs mount DIRECTORY\n");
	return 2;
}
