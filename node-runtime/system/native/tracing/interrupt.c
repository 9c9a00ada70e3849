/* Continues the call of a stopped thread, for tracers that have no means of their own to inject a call. */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "interrupted-call.h"
#include "native/process-stat.h"

enum { SYSCALL_STOP = SIGTRAP | 0x80, EVENT_SHIFT = 8 };

/* Returns the signal and the event of the thread's next stop, or -1 if it has exited. The caller can still wait for either. */
static int next_stop(pid_t tid)
{
	siginfo_t info;
	/* A killed main thread reports nothing until the others are reaped, so a caller with a timer gets out here. */
	while (waitid(P_PID, (id_t)tid, &info, WSTOPPED | WEXITED | WNOWAIT | __WALL) < 0)
		if (errno != EINTR || *stat_text(tracee_file(tid, "stat"), STAT_STATE) == 'Z')
			return -1;
	return info.si_code == CLD_TRAPPED ? info.si_status : -1;
}

/* Lets a signal that comes first be delivered. Returns 0 once the thread is in its interrupt stop. */
static int await_interrupt(pid_t tid)
{
	int stop;
	while ((stop = next_stop(tid)) >= 0 && stop >> EVENT_SHIFT != PTRACE_EVENT_STOP) {
		trace(PTRACE_INTERRUPT, tid, 0, NULL);
		trace(PTRACE_CONT, tid, 0, (void *)(long)(stop == SYSCALL_STOP ? 0 : stop));
	}
	return stop < 0 ? -1 : 0;
}

/* Only SIGSTOP can arrive meanwhile. It is passed on, and takes effect when the thread is released. */
static int run_to_syscall_stop(pid_t tid)
{
	int stop = 0;
	while (trace(PTRACE_SYSCALL, tid, 0, (void *)(long)(stop == SIGSTOP ? stop : 0)) == 0 && (stop = next_stop(tid)) >= 0)
		if (stop == SYSCALL_STOP)
			return 0;
	return -1;
}

struct injection {
	struct stopped_thread thread;
	long options;
};

/* Uses the syscall instruction of the interrupted call, and returns the thread to an interrupt stop. */
static long map_in_thread(void *context, const uint64_t arguments[6])
{
	struct stopped_thread *thread = &((struct injection *)context)->thread;
	long options = ((struct injection *)context)->options | PTRACE_O_TRACESYSGOOD;
	struct user_regs_struct regs = thread->regs;
	uint64_t blocked, all = ~0ULL;
	pid_t tid = thread->tid;
	regs.rip -= SYSCALL_BYTES;
	regs.rax = SYS_mmap;
	regs.orig_rax = ~0ULL;
	for (int i = 0; i < 6; i++)
		*argument_of(&regs, i) = arguments[i];
	if (trace(PTRACE_SETOPTIONS, tid, 0, (void *)(options | PTRACE_O_SUSPEND_SECCOMP)) < 0)
		trace(PTRACE_SETOPTIONS, tid, 0, (void *)options);
	if (trace(PTRACE_GETSIGMASK, tid, sizeof blocked, &blocked) < 0)
		return -1;
	int has_run = trace(PTRACE_SETSIGMASK, tid, sizeof all, &all) == 0 && trace(PTRACE_SETREGS, tid, 0, &regs) == 0 &&
	              run_to_syscall_stop(tid) == 0 && run_to_syscall_stop(tid) == 0 && trace(PTRACE_GETREGS, tid, 0, &regs) == 0;
	trace(PTRACE_SETREGS, tid, 0, &thread->regs);
	has_run &= await_interrupt(tid) == 0;
	trace(PTRACE_SETSIGMASK, tid, sizeof blocked, &blocked);
	return has_run ? (long)regs.rax : -1;
}

int continue_call(pid_t tid, const struct sleep *before, long options, struct user_regs_struct *regs)
{
	struct injection injection = { { .tid = tid, .map = map_in_thread, .context = &injection }, options };
	struct stopped_thread *thread = &injection.thread;
	if (trace(PTRACE_GETREGS, tid, 0, &thread->regs) < 0 || thread->regs.cs != CODE_SEGMENT_64)
		return -1;
	continue_wait(thread, before);
	continue_transfer(thread);
	*regs = thread->regs;
	return trace(PTRACE_SETREGS, tid, 0, regs) < 0 ? -1 : 0;
}
