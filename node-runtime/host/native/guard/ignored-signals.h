/*
 * The kernel discards a signal that a process ignores, unless the process is traced. The signal then wakes a thread and
 * ends its system call early. If that thread also takes the signal, it stops, and its call can be continued. A thread
 * that the guard has just resumed can take the signal instead, and the first one would then return without a stop.
 */
#ifndef GUARD_IGNORED_SIGNALS_H
#define GUARD_IGNORED_SIGNALS_H

#include "threads.h"

/* For a while, makes a thread that has siblings stop at each system call. This applies when it is next resumed. */
void ignored_follow(struct thread *thread);

/* The thread is stopped before the delivery of this signal. */
void ignored_on_signal(struct thread *thread, int signal);

/* The thread is stopped at the entry or the exit of a system call. */
void ignored_on_syscall(struct thread *thread);

/* The parent of a traced process gets its SIGCHLD when the guard reaps it. Call this before that. */
void ignored_before_reaping(pid_t tid);

#endif
