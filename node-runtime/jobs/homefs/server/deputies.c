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

/* The text is PID.NUMBER with the number of the command, and may go on with a space and the name of a record. */
static char *read_link(uint32_t job, char text[DEPUTY_TEXT_BYTES])
{
	char name[16];

	snprintf(name, sizeof name, "%08x", job);
	ssize_t length = readlinkat(directory, name, text, DEPUTY_TEXT_BYTES - 1);
	text[length < 0 ? 0 : length] = 0;
	return text;
}

uint32_t deputy_of(uint32_t job)
{
	char text[DEPUTY_TEXT_BYTES];

	return (uint32_t)strtoul(read_link(job, text), NULL, 10);
}

uint32_t command_of(uint32_t job)
{
	char text[DEPUTY_TEXT_BYTES];
	const char *dot = strchr(read_link(job, text), '.');

	return dot == NULL ? job : job + (uint32_t)strtoul(dot + 1, NULL, 10);
}

int deputy_record_name(uint32_t job, char name[DEPUTY_TEXT_BYTES])
{
	char text[DEPUTY_TEXT_BYTES];
	const char *space = strchr(read_link(job, text), ' ');

	snprintf(name, DEPUTY_TEXT_BYTES, "%s", space == NULL ? "" : space + 1);
	return space == NULL ? -1 : 0;
}

/* Unlike a signal, a pidfd tells a zombie from a process that runs. */
static int has_exited(uint32_t pid)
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
	uint32_t pid = deputy_of(job);

	return pid > 0 && has_exited(pid) && deputy_of(job) == pid;
}

int deputy_runs(uint32_t job)
{
	return deputy_of(job) > 0 && !deputy_is_gone(job);
}
