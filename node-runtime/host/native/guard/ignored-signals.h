/*
 * The kernel discards a signal that a process ignores, unless the process is traced. The signal then wakes a thread and
 * ends its system call early. If that thread also takes the signal, it stops, and its call can be continued. A thread
 * that the guard has just resumed can take the signal instead, and the first one would then return without a stop.
 * Interrupting all threads instead would do harm, because not every call can be continued.
 */
#ifndef GUARD_IGNORED_SIGNALS_H
#define GUARD_IGNORED_SIGNALS_H

#include "threads.h"

/* For a second, makes a thread that has siblings stop at each system call. This applies when it is next resumed. */
void ignored_follow(struct thread *thread);

/* The thread is stopped before the delivery of this signal. */
void ignored_on_signal(struct thread *thread, int signal);

/* The thread is stopped at the entry or the exit of a system call. */
void ignored_on_syscall(struct thread *thread);

/* If the thread that has exited was a process whose parent has several threads and ignores SIGCHLD, returns the parent.
 */
pid_t ignored_threaded_parent(pid_t tid);

/*
 * A parent gets its SIGCHLD when the guard reaps the child. Before that, the first function lets the threads that were
 * just resumed run. Afterwards the second one lets the thread that was woken take the signal.
 */
void ignored_before_reaping(pid_t parent);
void ignored_after_reaping(pid_t parent);

#endif
