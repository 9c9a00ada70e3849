/* What /proc says about a task. */
#ifndef HOMEFS_TASKS_H
#define HOMEFS_TASKS_H

#include "../protocol.h"
#include "native/homefs-calls.h"

/* Tells the jobs apart that share a client. Returns 0 for a task outside of a job. */
uint32_t job_of(uint32_t pid);

/* The same for a task of the user, from an answer of the last moments. Such a task stays in its job. */
uint32_t recent_job_of(uint32_t pid);

/* Returns 0 unless recent_job_of has met the job. */
uint32_t generation_of(uint32_t job);

/* For a thread of the client. A wait for the reply to a FUSE request is interruptible, and does not count. */
int task_sleeps_on_lock(uint32_t task);

/* Returns the task for which a request is made. That is the caller, except for the lock of a directory and a meeting.
 */
uint32_t task_of(const struct fuse_in_header *head);

/* Returns NULL unless the request is such a lock. */
const struct homefs_directory_lock *directory_lock_in(const struct fuse_in_header *head);

#endif
