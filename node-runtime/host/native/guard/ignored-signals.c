/* Marks a thread as disturbed if a signal that its process ignores may have ended its system call. */
#define _GNU_SOURCE
#include "ignored-signals.h"

#include <errno.h>
#include <signal.h>

#include "native/clock.h"

/* Ignored signals come in bursts, and stops at every call cost too much to keep them for good. */
enum { FOLLOW_MS = 1000 };

#define SIGNAL_BIT(signal) (1ULL << ((signal)-1))

static uint64_t ignored_signals(pid_t tid)
{
	const uint64_t by_default =
		SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGCONT) | SIGNAL_BIT(SIGURG) | SIGNAL_BIT(SIGWINCH);
	return thread_status(tid, "SigIgn:", 16) | (by_default & ~thread_status(tid, "SigCgt:", 16));
}

void ignored_follow(struct thread *thread)
{
	thread->followed_until = thread_has_siblings(thread) ? monotonic_ms() + FOLLOW_MS : 0;
}

/* A followed thread is not interrupted again, because its timeout might never end among frequent signals. */
static void follow_process(pid_t process)
{
	EACH_THREAD(thread)
	{
		if (thread->process != process || thread->is_parked || thread->is_stopped || thread->is_disturbed)
			continue;
		if (thread_stops_at_calls(thread))
			thread->sleep = sleep_observe(thread->tid);
		else
			thread_interrupt(thread);
		ignored_follow(thread);
	}
}

void ignored_on_signal(struct thread *thread, int signal)
{
	struct user_regs_struct regs;
	int has_returned = trace(PTRACE_GETREGS, thread->tid, 0, &regs) == 0 && (long)regs.orig_rax >= 0 &&
	                   ((long)regs.rax == -EINTR || (long)regs.rax > 0);
	if (!(has_returned || thread_has_siblings(thread)) || !(ignored_signals(thread->tid) & SIGNAL_BIT(signal)))
		return;
	if (has_returned && !thread->is_disturbed)
		thread_interrupt(thread);
	/* The kernel sends SIGPIPE to one thread, so it wakes no other. */
	if (signal == SIGPIPE || !thread_has_siblings(thread))
		return;
	follow_process(thread->process);
	EACH_THREAD(other)
	other->may_be_woken |= other->process == thread->process && other != thread;
}

/* A signal leaves the queue and stops its thread in one step, so it is found in one of the two places. */
static int is_ignored_signal_undelivered(const struct thread *thread)
{
	uint64_t ignored = ignored_signals(thread->tid);
	siginfo_t info;
	if (thread_status(thread->tid, "ShdPnd:", 16) & ignored)
		return 1;
	EACH_THREAD(other)
	if (other->process == thread->process && trace(PTRACE_GETSIGINFO, other->tid, 0, &info) == 0 &&
	    info.si_signo != SIGTRAP && (ignored & SIGNAL_BIT(info.si_signo)))
		return 1;
	return 0;
}

/* At the entry of a call, its result is -ENOSYS. A call that the kernel will restart has not ended. */
void ignored_on_syscall(struct thread *thread)
{
	struct stopped_thread stopped = { .tid = thread->tid };
	if (!(thread->followed_until != 0 || thread_has_siblings(thread)) ||
	    trace(PTRACE_GETREGS, thread->tid, 0, &stopped.regs) < 0)
		return;
	long error = interrupted_with(&stopped.regs);
	if (error == ENOSYS || (error >= RESTART_SYS && error <= RESTART_BLOCK))
		return;
	thread->is_disturbed |= (error == EINTR || is_transfer_cut(&stopped)) &&
	                        (thread->may_be_woken || is_ignored_signal_undelivered(thread));
	thread->may_be_woken = 0;
	if (thread->followed_until < monotonic_ms())
		thread->followed_until = 0;
}

void ignored_before_reaping(pid_t tid)
{
	const struct thread *child = thread_of(tid);
	pid_t parent = child != NULL && child->process == tid ? (pid_t)thread_status(tid, "PPid:", 10) : 0;
	if (parent != 0 && thread_status(parent, "Threads:", 10) > 1 && (ignored_signals(parent) & SIGNAL_BIT(SIGCHLD)))
		follow_process(parent);
}
