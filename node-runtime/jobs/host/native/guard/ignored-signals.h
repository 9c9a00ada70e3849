/*
 * The kernel discards a signal that a process ignores, unless the process is traced. The signal then wakes a thread and
 * ends its system call early. If that thread also takes the signal, it stops, and its call can be continued. But a
 * sibling can take the signal first, and no stop tells how much of a timeout has passed. So the threads of a process
 * that can expect such a signal are *followed*: they stop at each system call.
 */
#ifndef GUARD_IGNORED_SIGNALS_H
#define GUARD_IGNORED_SIGNALS_H

#include "threads.h"

int is_ignored(pid_t tid, int signal);

/* The thread has made a child process. */
void ignored_on_fork(const struct thread *thread);

/* All threads are stopped, and are about to be resumed one by one. */
void ignored_before_resume(void);

/* The thread is stopped before the delivery of this signal. */
void ignored_on_signal(struct thread *thread, int signal);

/* The thread is stopped at the entry or the exit of a system call. */
void ignored_on_syscall(struct thread *thread, const struct user_regs_struct *regs);

/* Decides anew which threads are followed, and notes since when the others have been asleep. */
void ignored_review(void);

#endif
