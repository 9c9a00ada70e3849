/* Only /proc/PID/status needs no lock that a task may hold while it waits for a file. */
#define _GNU_SOURCE
#include "process-facts.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "process.h"

enum { COMMAND_TIMEOUT_MS = 1000 };

static const char *field_of(const char *status, const char *key)
{
	const char *line = strstr(status, key);
	return line == NULL ? "" : line + strlen(key);
}

int process_facts(uint32_t pid, struct process_facts *facts)
{
	char path[32], text[8192], *next;
	snprintf(path, sizeof path, "/proc/%u/status", pid);
	read_text(path, text, sizeof text);
	*facts = (struct process_facts){ 0 };
	/* A main thread that has exited has no memory either, but its process lives on. */
	int is_alive = *field_of(text, "\nVmSize:") != 0 || strtoul(field_of(text, "\nThreads:"), NULL, 10) > 1;
	if (!is_alive || strtoul(field_of(text, "\nTgid:"), NULL, 10) != pid)
		return -1;
	sscanf(text, "Name:\t%15[^\n]", facts->name);
	facts->parent = (uint32_t)strtoul(field_of(text, "\nPPid:"), NULL, 10);
	facts->uid = (uint32_t)strtoul(field_of(text, "\nUid:"), NULL, 10);
	for (facts->inside = (uint32_t)strtoul(field_of(text, "\nNSpid:"), &next, 10); *next == '\t'; facts->depth++)
		facts->inside = (uint32_t)strtoul(next, &next, 10);
	char state = *field_of(text, "\nState:\t");
	uint64_t pending = strtoull(field_of(text, "\nShdPnd:"), NULL, 16);
	facts->is_traced = state == 't';
	facts->is_stopped = state == 'T' || state == 't' || (pending & signal_bit(SIGSTOP));
	return 0;
}

struct command_copy {
	int from, to;
};

static void *copy_command(void *argument)
{
	struct command_copy *copy = argument;
	char command[MAX_COMMAND_BYTES];
	pthread_detach(pthread_self());
	ssize_t length = read_some(copy->from, command, sizeof command);
	if (length > 0)
		write_all(copy->to, command, (size_t)length);
	close(copy->from);
	close(copy->to);
	free(copy);
	return NULL;
}

void process_read_command(uint32_t pid, struct process_title *title)
{
	char path[32];
	int ends[2];
	pthread_t thread;
	title->length = 0;
	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	snprintf(path, sizeof path, "/proc/%u/cmdline", pid);
	struct command_copy *copy = allocate(sizeof *copy);
	*copy = (struct command_copy){ open(path, O_RDONLY | O_CLOEXEC), ends[1] };
	if (pthread_create(&thread, NULL, copy_command, copy) != 0) {
		close(copy->from);
		close(copy->to);
		free(copy);
	}
	if (poll(&(struct pollfd){ ends[0], POLLIN, 0 }, 1, COMMAND_TIMEOUT_MS) > 0) {
		ssize_t length = read_some(ends[0], title->command, sizeof title->command);
		title->length = length < 0 ? 0 : (uint32_t)length;
	}
	close(ends[0]);
}
