/* Learns that a job's deputy was killed, without waiting for the agent. */
#define _GNU_SOURCE
#include "deputies.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int directory = -1;

void deputies_open(const char *parent)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/deputies", parent);
	directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Returns 0 if the job has no link. */
static long deputy_of(uint32_t job)
{
	char name[16], pid[16] = "";

	snprintf(name, sizeof name, "%08x", job);
	return readlinkat(directory, name, pid, sizeof pid - 1) < 0 ? 0 : strtol(pid, NULL, 10);
}

/* Unlike a signal, a pidfd tells a zombie from a process that runs. */
static int has_exited(long pid)
{
	struct pollfd process = { (int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0 };

	if (process.fd < 0)
		return errno == ESRCH;
	int is_zombie = poll(&process, 1, 0) > 0;
	close(process.fd);
	return is_zombie;
}

/* A deputy also exits after the link has got its successor, so the link is read again. */
int deputy_is_gone(uint32_t job)
{
	long pid = deputy_of(job);

	return pid > 0 && has_exited(pid) && deputy_of(job) == pid;
}

int deputy_runs(uint32_t job)
{
	return deputy_of(job) > 0 && !deputy_is_gone(job);
}
