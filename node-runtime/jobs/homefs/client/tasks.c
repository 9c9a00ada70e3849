/* What /proc says about a task. */
#include "tasks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../process.h"
#include "native/clock.h"
#include "native/io.h"

/* No kernel uses a PID again so soon. */
enum { RECENT_MS = 50, RECENT_TASKS = 64 };
enum { KNOWN_COPIES = 4096 };

/* The copies of jobs that have used this client, as a ring. Home can name no other job. */
static struct copy {
	uint32_t job, generation;
} copies[KNOWN_COPIES];
static unsigned copy_count;

/* A job's cgroup is named ID-GENERATION. */
static struct copy copy_of(uint32_t pid)
{
	char path[32], text[4096] = "\n", *end;
	snprintf(path, sizeof path, "/proc/%u/cgroup", pid);
	read_text(path, text + 1, sizeof text - 1);
	char *line = strstr(text, "\n0::/");
	uint32_t job = line == NULL ? 0 : (uint32_t)strtoul(strrchr(line, '/') + 1, &end, 16);
	return (struct copy){ job, job == 0 || *end != '-' ? 0 : (uint32_t)strtoul(end + 1, NULL, 10) };
}

uint32_t job_of(uint32_t pid)
{
	return copy_of(pid).job;
}

uint32_t generation_of(uint32_t job)
{
	for (unsigned age = 1; age <= KNOWN_COPIES && age <= copy_count; age++)
		if (copies[(copy_count - age) % KNOWN_COPIES].job == job)
			return copies[(copy_count - age) % KNOWN_COPIES].generation;
	return 0;
}

const struct homefs_directory_lock *directory_lock_in(const struct fuse_in_header *head)
{
	const struct fuse_ioctl_in *in = (const void *)(head + 1);
	return head->opcode == FUSE_IOCTL && in->cmd == (uint32_t)HOMEFS_LOCK_DIRECTORY ? (const void *)(in + 1) : NULL;
}

uint32_t task_of(const struct fuse_in_header *head)
{
	const struct fuse_ioctl_in *in = (const void *)(head + 1);
	const struct homefs_meeting *meeting = (const void *)(in + 1);
	const struct homefs_directory_lock *lock = directory_lock_in(head);
	if (head->opcode == FUSE_IOCTL && in->cmd == (uint32_t)HOMEFS_MEET && head->uid == 0 && meeting->task != 0)
		return meeting->task;
	return lock == NULL ? head->pid : lock->task;
}

uint32_t recent_job_of(uint32_t pid)
{
	static struct recent {
		uint32_t pid, job;
		long long until;
	} tasks[RECENT_TASKS];
	struct recent *task = &tasks[pid % RECENT_TASKS];
	long long now = monotonic_ms();
	if (task->pid == pid && now < task->until)
		return task->job;
	struct copy copy = copy_of(pid);
	if (copy.generation != 0 && copy.generation != generation_of(copy.job))
		copies[copy_count++ % KNOWN_COPIES] = copy;
	*task = (struct recent){ pid, copy.job, now + RECENT_MS };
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
