/* Writes the guard's state file with a single call, so that the agent never reads a mixture of two states. */
#define _GNU_SOURCE
#include "state.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "native/process-stat.h"
#include "request.h"
#include "threads.h"

enum { MAX_HOLD = 512, MAX_LINE = 24 };

static int file = -1;
static char hold[MAX_HOLD];
static unsigned long long start_time;

void state_open(void)
{
	start_time = stat_number(tracee_file(0, "stat"), STAT_START_TIME);
	file = request.state == NULL ? -1 : open(request.state, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0 || flock(file, LOCK_EX | LOCK_NB) < 0)
		fail("state file");
	state_write();
}

void state_hold(const char *reason, const char *path)
{
	if (*hold != 0)
		return;
	snprintf(hold, sizeof hold, "hold %s %.400s\n", reason, path);
	state_write();
}

void state_clear_hold(void)
{
	*hold = 0;
	state_write();
}

/* A job that is held without a report would wait forever, so a failed write ends it. */
void state_write(void)
{
	static char text[MAX_HOLD + (MAX_THREADS + 2) * MAX_LINE];
	int length = sprintf(text, "guard %d %llu\n%s", getpid(), start_time, hold);
	EACH_THREAD(thread)
	if (thread->is_stopped && thread->tid == thread->process)
		length += sprintf(text + length, "stopped %d\n", thread->tid);
	if (pwrite(file, text, (size_t)length + 1, 0) != length + 1)
		fail("state file");
}
