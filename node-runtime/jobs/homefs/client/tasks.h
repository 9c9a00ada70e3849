/* What /proc says about a task. */
#ifndef HOMEFS_TASKS_H
#define HOMEFS_TASKS_H

#include <stdint.h>

/* Tells the jobs apart that share a client. Returns 0 for a task outside of a job. */
uint32_t job_of(uint32_t pid);

/* The same for a task of the user, from an answer of the last moments. Such a task stays in its job. */
uint32_t recent_job_of(uint32_t pid);

/* For a thread of the client. A wait for the reply to a FUSE request is interruptible, and does not count. */
int task_sleeps_on_lock(uint32_t task);

#endif
