/* What /proc says about a task. */
#include "tasks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../process.h"
#include "native/clock.h"

/* No kernel uses a PID again so soon. */
enum { RECENT_MS = 50, RECENT_TASKS = 64 };

/* A job's cgroup is named ID-GENERATION. */
uint32_t job_of(uint32_t pid)
{
	char path[32], text[4096] = "\n";
	snprintf(path, sizeof path, "/proc/%u/cgroup", pid);
	read_text(path, text + 1, sizeof text - 1);
	char *line = strstr(text, "\n0::/");
	return line == NULL ? 0 : (uint32_t)strtoul(strrchr(line, '/') + 1, NULL, 16);
}

uint32_t recent_job_of(uint32_t pid)
{
	static struct recent {
		uint32_t pid, job;
		long long until;
	} tasks[RECENT_TASKS];
	struct recent *task = &tasks[pid % RECENT_TASKS];
	long long now = monotonic_ms();
	if (task->pid != pid || now >= task->until)
		*task = (struct recent){ pid, job_of(pid), now + RECENT_MS };
	return task->job;
}

/* A state that cannot be read counts as such a sleep, so that nothing waits for ever. */
int task_sleeps_on_lock(uint32_t task)
{
	char path[48], text[64] = "";
	snprintf(path, sizeof path, "/proc/self/task/%u/stat", task);
	const char *name_end = strrchr(read_text(path, text, sizeof text - 2), ')');
	return name_end == NULL || name_end[2] == 'D';
}
