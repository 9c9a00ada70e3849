/* Tells the jobs apart that share a client. */
#ifndef HOMEFS_TASK_JOB_H
#define HOMEFS_TASK_JOB_H

#include <stdint.h>

/* Returns the id of the job of a task that waits for a request, or 0. */
uint32_t job_of(uint32_t pid);

#endif
