/* Only root may read which system call a task is in, so a process of its own does that for the client. */
#define _GNU_SOURCE
#include "opening-tasks.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "../process.h"
#include "native/clock.h"
#include "native/io.h"

/* /proc/PID/syscall has the number, six arguments and the stack pointer. */
enum { NUMBER, FIRST_ARGUMENT, STACK = 7, FIELDS };
enum { MAX_WAIT_MS = 1000 };

/* `flags` is the argument that has the flags, or 0. */
static const struct call {
	unsigned is_32_bit, number, flags;
} OPENS[] = {
	{ 0, 2, 1 }, { 0, 85, 0 }, { 0, 257, 2 }, { 0, 437, 0 }, /* open, creat, openat and openat2 */
	{ 1, 5, 1 }, { 1, 8, 0 },  { 1, 295, 2 }, { 1, 437, 0 },
};

static int helper = -1;

static int is_open(const unsigned long long fields[FIELDS])
{
	for (const struct call *call = OPENS; call < OPENS + sizeof OPENS / sizeof OPENS[0]; call++)
		if (call->number == fields[NUMBER] && call->is_32_bit == (fields[STACK] <= UINT32_MAX))
			return call->flags == 0 ||
			       !(fields[FIRST_ARGUMENT + call->flags] & (O_PATH | O_DIRECTORY | O_EXCL));
	return 0;
}

static char examine(uint32_t task)
{
	char path[32], text[256], *at = text;
	unsigned long long fields[FIELDS];
	snprintf(path, sizeof path, "/proc/%u/syscall", task);
	/* The task may not have gone to sleep yet. */
	for (int waited = 0; *read_text(path, text, sizeof text) == 'r' && waited < MAX_WAIT_MS; waited++)
		pause_ms(1);
	for (int i = 0; i < FIELDS; i++)
		fields[i] = strtoull(at, &at, 0);
	return (char)(at == text || is_open(fields));
}

void opening_tasks_serve(char **args)
{
	(void)args;
	for (uint32_t task; read_some(STDIN_FILENO, &task, sizeof task) == sizeof task;)
		write_all(STDIN_FILENO, &(char){ examine(task) }, 1);
}

void opening_tasks_start(void)
{
	helper = start_helper("opening-tasks", NULL);
}

int task_is_opening(uint32_t task)
{
	char answer = 1;
	if (write_all(helper, &task, sizeof task) == 0)
		read_some(helper, &answer, 1);
	return answer;
}
