/* The starter of a detached job waits for one byte from the daemon, which is the status of the start. */
#define _GNU_SOURCE
#include "starter.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"

void starter_notify(int fd, int status)
{
	unsigned char byte = (unsigned char)status;
	if (fd >= 0) {
		write_all(fd, &byte, 1);
		close(fd);
	}
}

void starter_release(void *context)
{
	struct starter *starter = context;
	if (starter->fd < 0)
		return;
	local_release_pipes(starter->local, 1);
	starter_notify(starter->fd, 0);
	starter->fd = -1;
}

int starter_detach(unsigned char default_status)
{
	int ends[2], null = open("/dev/null", O_RDWR);
	unsigned char status = default_status;
	if (null < 0 || pipe(ends) < 0)
		return -1;
	pid_t pid = fork();
	if (pid == 0) {
		close(ends[0]);
		setsid();
		dup2(null, 0);
		if (null > 0)
			close(null);
		return ends[1];
	}
	close(ends[1]);
	/* a regular file is reserved for the job's output */
	FILE *out = local_is_kind(STDOUT_FILENO, S_IFREG) ? stderr : stdout;
	if (pid < 0 || read_some(ends[0], &status, 1) < 0)
		exit(125);
	if (status != 0)
		exit(status);
	if (fprintf(out, "%d\n", pid) > 0 && fflush(out) == 0)
		exit(0);
	fprintf(stderr, "plumpos run: job %d is running, but its PID could not be printed: %s\n", pid, strerror(errno));
	exit(1);
}
