/* The table of the threads that this process traces. */
#ifndef GUARD_THREADS_H
#define GUARD_THREADS_H

#include <sys/ptrace.h>

#include "native/tracing/interrupted-call.h"

/* The kernel kills the job if its tracer dies, so the job never runs unguarded or half patched. */
#define TRACE_OPTIONS                                                                                                  \
	(PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK |  \
	 PTRACE_O_TRACEEXEC)

/* Why a thread must not run on this CPU. */
enum hold { NOT_HELD, HELD_AT_INSTRUCTION, HELD_BEFORE_CODE, HELD_AS_TRACER };

struct thread {
	pid_t tid, process;
	enum hold hold;
	int is_init;      /* the job's pid 1, which runs only our own code */
	int is_parked;    /* it is in an interrupt stop, and stays there */
	int is_stopped;   /* its process was stopped by a signal */
	int is_disturbed; /* the tracer may have ended its system call early */
	int may_be_woken; /* another thread has taken an ignored signal since its last call */
	int was_resumed;  /* it may not have run since */
	int is_dismissed; /* it is detached at its next interrupt stop */
	int takes_fault;  /* its next illegal instruction is delivered */
	int is_adapted;
	long long followed_until; /* it stops at each system call until one ends after this time; otherwise 0 */
	struct sleep sleep;
};

extern struct thread threads[];
extern int thread_count;

#define EACH_THREAD(name) for (struct thread * (name) = threads; (name) < threads + thread_count; (name)++)

/* Returns the thread's entry, which it adds if needed, or NULL if this process does not trace the thread. */
struct thread *thread_of(pid_t tid);

/* Moves another entry into its place. */
void thread_forget(pid_t tid);

/* Seizes all threads of a process. */
void threads_seize(pid_t pid);

/* Seizes all threads of the job. Returns -1 if one of them has another tracer. */
int threads_seize_all(void);

int thread_has_siblings(const struct thread *thread);
int thread_stops_at_calls(const struct thread *thread);

void thread_interrupt(struct thread *thread);
void thread_resume(struct thread *thread, int signal);

/* Returns a number of /proc/TID/status. @param name for example "Tgid:" */
uint64_t thread_status(pid_t tid, const char *name, int base);

#endif
