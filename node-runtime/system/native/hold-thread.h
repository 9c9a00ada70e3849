/* Takes one thread of a stopped job. Running processes need tracing/thread-group.h. */
#ifndef PLUMPOS_HOLD_THREAD_H
#define PLUMPOS_HOLD_THREAD_H

#include <stddef.h>
#include <sys/ptrace.h>
#include <sys/wait.h>

/* Traces the thread and waits for its ptrace stop. Returns 0, or -1 with errno. */
static inline int hold_thread(pid_t tid)
{
	if (ptrace(PTRACE_SEIZE, tid, 0, 0) < 0 || ptrace(PTRACE_INTERRUPT, tid, 0, 0) < 0)
		return -1;
	return waitpid(tid, NULL, __WALL) == tid ? 0 : -1;
}

#endif
