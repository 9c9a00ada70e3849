/* Sets the counter from which a PID namespace takes the ids of new processes and threads. */
#ifndef PLUMPOS_PID_COUNTER_H
#define PLUMPOS_PID_COUNTER_H

#include <sys/types.h>

/* Returns the descriptor for pid_counter_set, or -1 on a kernel without CONFIG_CHECKPOINT_RESTORE. */
int pid_counter_open(void);

/*
 * Makes `next` the next id in the caller's own namespace. If that is above pid_max, only the low bits that fit are
 * used. Returns -1 with errno on failure.
 */
int pid_counter_set(int counter, pid_t next);

/* Stands in for pid_counter_set on any kernel, by using up ids. That takes time, so it keeps only a few low bits. */
void pid_counter_advance(pid_t next);

/*
 * Sets the next id in the namespace of the caller's children, or leaves it as it is if `next` is 0. Nothing else may
 * create a task there meanwhile. Returns the id that would have been the next one, or -1 with errno.
 */
pid_t pid_counter_exchange(pid_t next);

#endif
