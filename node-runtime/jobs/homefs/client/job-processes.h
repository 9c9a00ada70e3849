/* Finds the processes of the jobs that use this client. */
#ifndef HOMEFS_JOB_PROCESSES_H
#define HOMEFS_JOB_PROCESSES_H

#include <stddef.h>
#include <stdint.h>

/* Its PID on this host, that in its job or 0, and the depth of its PID namespace. */
struct job_process {
	uint32_t pid, inside, depth;
};

/* Call it as root, with the parent directory of the jobs' cgroups. Without it, no job has processes. */
void job_processes_start(const char *cgroups);

/* The result is valid until the next call. */
const struct job_process *job_processes_of(uint32_t job, size_t *count);

/* Returns the PID that the job's PID 1 has on this host, or 0. */
uint32_t init_among(const struct job_process *processes, size_t count);

#endif
