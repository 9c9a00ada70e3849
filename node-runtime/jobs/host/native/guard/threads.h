/* The table of the threads that this process traces. */
#ifndef GUARD_THREADS_H
#define GUARD_THREADS_H

#include <sys/ptrace.h>

#include "native/tracing/interrupted-call.h"

/* The kernel kills the job if its tracer dies, so the job never runs unguarded or half patched. */
#define TRACE_OPTIONS                                                                                                  \
	(PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK |  \
	 PTRACE_O_TRACEEXEC)

#define SIGNAL_BIT(signal) (1ULL << ((signal)-1))

/* Why a thread must not run on this CPU. */
enum hold { NOT_HELD, HELD_AT_INSTRUCTION, HELD_AT_START };

struct thread {
	pid_t tid, process;
	enum hold hold;
	int is_init;         /* the job's pid 1, which runs only our own code */
	int is_parked;       /* it is in an interrupt stop, and stays there */
	int is_stopped;      /* its process was stopped by a signal */
	int is_disturbed;    /* the tracer may have ended its system call early */
	int may_be_woken;    /* another thread has taken an ignored signal since its last call */
	int is_dismissed;    /* it is detached at its next interrupt stop */
	int takes_fault;     /* its next illegal instruction goes to its handler */
	int uses_ptrace;     /* its program is a debugger, or has a sanitizer */
	int has_new_program; /* all of its code is checked at its next interrupt stop */
	int has_own_stop;    /* the guard's own SIGSTOP may have stopped it before the seize */
	int is_mapping;      /* it has a library open */
	int opens_math;      /* that is a math library, which it has not mapped yet */
	int math_loads;      /* the math libraries that it has opened and not yet relocated */
	int is_adapted;
	uint64_t handled_fault;   /* the address of a missing instruction that went to its handler */
	long long followed_until; /* it stops at each system call until about this time; otherwise 0 */
	struct sleep sleep;
};

extern struct thread threads[];
extern int thread_count;

#define EACH_THREAD(name) for (struct thread * (name) = threads; (name) < threads + thread_count; (name)++)
#define EACH_THREAD_OF(name, pid) for (struct thread * (name) = NULL; ((name) = thread_after((name), (pid))) != NULL;)

/* Returns the next thread of a process, or of all for 0. */
struct thread *thread_after(struct thread *thread, pid_t process);

/* Returns the thread's entry, which it adds if needed, or NULL if this process does not trace the thread. */
struct thread *thread_of(pid_t tid);

/* Moves another entry into its place. */
void thread_forget(pid_t tid);

/* The process for which a seize is waiting, or 0. It can point to shared memory. */
extern volatile pid_t *threads_seizing;

/* Returns whether it was not traced before. */
int thread_seize(pid_t tid, pid_t process);

/* Seizes all threads of a process, and cancels their dismissal. */
void threads_keep(pid_t pid);

/* Repeats `threads_keep` if another tracer was in its way. */
void threads_complete(void);

/* Seizes all threads of the job. New ones count as dismissed. Returns -1 if one of them has another tracer. */
int threads_seize_all(void);

int thread_has_siblings(const struct thread *thread);

/* Whether its new code has not been checked yet. */
int thread_is_loading(const struct thread *thread);

int thread_stops_at_calls(const struct thread *thread);

/* Notes since when the thread has been asleep, unless that is known. */
void thread_observe(struct thread *thread);

void thread_interrupt(struct thread *thread);
void thread_resume(struct thread *thread, int signal);

/* Returns a number of /proc/TID/status. @param name for example "Tgid:" */
uint64_t thread_status(pid_t tid, const char *name, int base);

#endif
