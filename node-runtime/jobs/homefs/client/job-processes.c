/* Reads a job's processes from its cgroup. */
#define _GNU_SOURCE
#include "job-processes.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "../process-facts.h"
#include "native/clock.h"
#include "tasks.h"

/* No kernel uses a PID again within KNOWN_MS. */
enum { MAX_PROCESSES = 8192, KNOWN_MS = 1000, KNOWN_PROCESSES = 1024 };

static int directory = -1;

void job_processes_start(const char *cgroups)
{
	directory = open(cgroups, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static struct job_process process_with(uint32_t pid, long long now)
{
	static struct known {
		struct job_process process;
		long long until;
	} table[KNOWN_PROCESSES];
	struct known *known = &table[pid % KNOWN_PROCESSES];
	struct process_facts facts;
	if (known->process.pid == pid && now < known->until)
		return known->process;
	int exists = process_facts(pid, &facts) == 0;
	*known =
		(struct known){ { pid, exists ? facts.inside : 0, exists ? facts.depth : UINT32_MAX }, now + KNOWN_MS };
	return known->process;
}

/* The PIDs in a namespace that the job has made itself mean nothing at home. */
static void forget_nested(struct job_process *processes, size_t count)
{
	uint32_t depth = UINT32_MAX;
	for (size_t i = 0; i < count; i++)
		depth = processes[i].depth < depth ? processes[i].depth : depth;
	for (size_t i = 0; i < count; i++)
		if (processes[i].depth > depth || depth == 0)
			processes[i].inside = 0;
}

const struct job_process *job_processes_of(uint32_t job, size_t *count)
{
	static struct job_process processes[MAX_PROCESSES];
	char path[48], line[16];
	long long now = monotonic_ms();
	snprintf(path, sizeof path, "%08x-%u/cgroup.procs", job, generation_of(job));
	int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
	FILE *list = fd < 0 ? NULL : fdopen(fd, "r");
	for (*count = 0; list != NULL && *count < MAX_PROCESSES && fgets(line, sizeof line, list) != NULL; ++*count)
		processes[*count] = process_with((uint32_t)strtoul(line, NULL, 10), now);
	if (list != NULL)
		fclose(list);
	forget_nested(processes, *count);
	return processes;
}

uint32_t init_among(const struct job_process *processes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (processes[i].inside == 1)
			return processes[i].pid;
	return 0;
}
