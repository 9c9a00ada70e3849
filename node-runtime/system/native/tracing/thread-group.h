/*
 * Stops all threads of a process together. The kernel keeps an ignored signal, such as SIGCHLD, if the thread that it
 * is meant for is traced. If that thread is stopped, the signal wakes another one, whose system call then ends early.
 * All threads are therefore traced before the first one stops.
 */
#ifndef TRACING_THREAD_GROUP_H
#define TRACING_THREAD_GROUP_H

#include "sleep-time.h"

#pragma GCC visibility push(hidden)

enum thread_state { THREAD_LISTED, THREAD_SEIZED, THREAD_STOPPED, THREAD_GONE };

struct group_thread {
	pid_t tid;
	enum thread_state state;
	int gets_signals; /* it is the main thread or has children */
	int is_continued; /* its interrupted call has been rewritten */
	struct sleep before;
};

/* The caller sets the first four fields and frees `threads`. */
struct thread_group {
	pid_t pid;
	long options;              /* for PTRACE_SEIZE */
	int skips_uninterruptible; /* a thread in the state D counts as gone, instead of being waited for */
	/*
	 * Optional. It gets 1 before a system call can be cut short, and 0 when each such call has been continued.
	 * With this function, calls are continued during a long wait for a thread too, and no wait ends while one
	 * is at risk.
	 */
	void (*on_risk)(int is_at_risk);
	int is_at_risk;
	struct group_thread *threads;
	size_t count;
};

/*
 * Seizes the threads that are new since the last call, and returns their number. They can create further ones until
 * they have stopped, so call both functions in turn until this returns 0. Returns -1 if memory is short.
 */
int group_seize(struct thread_group *group);

/*
 * Interrupts the seized threads, and waits until each is stopped or gone. The caller can still wait for each stop, and
 * for the exit of the main thread. Returns -1 after about 30 s, or when a signal handler ends the wait.
 */
int group_stop(struct thread_group *group);

/* Stops all threads that can be traced. */
void group_stop_all(struct thread_group *group);

/* Continues the system calls of the stopped threads, which keep these ptrace options, and frees `threads`. */
void group_continue_calls(struct thread_group *group, long options);

#pragma GCC visibility pop

#endif
