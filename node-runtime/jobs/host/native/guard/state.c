/* Writes the guard's state file with a single call, so that the agent never reads a mixture of two states. */
#define _GNU_SOURCE
#include "state.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "native/process-stat.h"
#include "request.h"
#include "threads.h"

enum { MAX_HOLD = 512, MAX_LINE = 24 };

static int file = -1;
static char hold[MAX_HOLD];
static enum urgency current;
static unsigned long long start_time;

void state_open(void)
{
	start_time = stat_number(tracee_file(0, "stat"), STAT_START_TIME);
	file = request.state == NULL ? -1 : open(request.state, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0 || lockf(file, F_TLOCK, 0) < 0)
		fail("state file");
	state_write();
}

void state_hold(enum urgency urgency, const char *reason, const char *path)
{
	static const char *const names[] = { "optional", "needed", "fatal" };
	if (*hold != 0 && urgency <= current)
		return;
	current = urgency;
	snprintf(hold, sizeof hold, "hold %s %s %.400s\n", names[urgency], reason, path);
	state_write();
}

enum urgency state_urgency(void)
{
	return current;
}

void state_clear_hold(void)
{
	if (*hold == 0)
		return;
	*hold = 0;
	current = OPTIONAL;
	state_write();
}

/* A job that is held without a report would wait forever, so a failed write ends it. */
void state_write(void)
{
	static char text[MAX_HOLD + (MAX_THREADS + 2) * MAX_LINE];
	int length = sprintf(text, "guard %d %llu\n%s", getpid(), start_time, hold);
	EACH_THREAD (thread)
		if (thread->is_stopped && thread->tid == thread->process)
			length += sprintf(text + length, "stopped %d\n", thread->tid);
	if (pwrite(file, text, (size_t)length + 1, 0) != length + 1)
		fail("state file");
}
