/* Learns that a job's deputy was killed, without waiting for the agent. */
#define _GNU_SOURCE
#include "deputies.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int directory = -1;

void deputies_open(const char *parent)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/deputies", parent);
	directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

enum { LINK_BYTES = 32 };

/* The link has the deputy's PID, and perhaps a word after it. It is empty if the job has none. */
static const char *link_of(uint32_t job, char text[LINK_BYTES])
{
	char name[16];

	snprintf(name, sizeof name, "%08x", job);
	ssize_t length = readlinkat(directory, name, text, LINK_BYTES - 1);
	text[length < 0 ? 0 : length] = 0;
	return text;
}

static long deputy_of(uint32_t job)
{
	return strtol(link_of(job, (char[LINK_BYTES]){ 0 }), NULL, 10);
}

int deputy_has_copy_at_home(uint32_t job)
{
	return strstr(link_of(job, (char[LINK_BYTES]){ 0 }), "home") != NULL;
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
