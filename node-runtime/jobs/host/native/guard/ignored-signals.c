/* Keeps a signal that a process ignores from ending a system call unnoticed. */
#define _GNU_SOURCE
#include "ignored-signals.h"

#include <errno.h>
#include <signal.h>

#include "native/clock.h"

enum { FOLLOW_MS = 2000 };

static uint64_t ignored_signals(pid_t tid)
{
	const uint64_t by_default =
		SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGCONT) | SIGNAL_BIT(SIGURG) | SIGNAL_BIT(SIGWINCH);
	return thread_status(tid, "SigIgn:", 16) | (by_default & ~thread_status(tid, "SigCgt:", 16));
}

int is_ignored(pid_t tid, int signal)
{
	return (ignored_signals(tid) & SIGNAL_BIT(signal)) != 0;
}

static void follow(pid_t process)
{
	EACH_THREAD_OF (thread, process) {
		if (!thread_stops_at_calls(thread) && !thread->is_parked)
			thread_interrupt(thread);
		thread->followed_until = monotonic_ms() + FOLLOW_MS;
	}
}

void ignored_on_fork(const struct thread *thread)
{
	if (!thread->is_dismissed && is_ignored(thread->tid, SIGCHLD))
		follow(thread->process);
}

/* While the main thread is stopped, a signal wakes another thread, and the main thread can still take it first. */
void ignored_before_resume(void)
{
	EACH_THREAD (thread)
		if (!thread->is_dismissed && thread_has_siblings(thread))
			thread->followed_until = monotonic_ms() + FOLLOW_MS;
}

void ignored_on_signal(struct thread *thread, int signal)
{
	struct user_regs_struct regs;
	int has_returned = trace(PTRACE_GETREGS, thread->tid, 0, &regs) == 0 && (long)regs.orig_rax >= 0 &&
	                   ((long)regs.rax == -EINTR || (long)regs.rax > 0);
	/* A write that fails with EPIPE sends SIGPIPE to its own thread, which wakes no other one. */
	if ((signal == SIGPIPE && !has_returned) || !is_ignored(thread->tid, signal))
		return;
	if (has_returned && !thread->is_disturbed)
		thread_interrupt(thread);
	follow(thread->process);
	EACH_THREAD_OF (other, thread->process)
		other->may_be_woken |= other != thread;
}

/* A signal leaves the queue and stops its thread in one step, so it is found in one of the two places. */
static int is_ignored_signal_undelivered(const struct thread *thread)
{
	uint64_t ignored = ignored_signals(thread->tid);
	siginfo_t info;
	if (thread_status(thread->tid, "ShdPnd:", 16) & ignored)
		return 1;
	EACH_THREAD_OF (other, thread->process)
		if (trace(PTRACE_GETSIGINFO, other->tid, 0, &info) == 0 && info.si_signo != SIGTRAP &&
		    (ignored & SIGNAL_BIT(info.si_signo)))
			return 1;
	return 0;
}

/* At the entry of a call, its result is -ENOSYS. A call that the kernel will restart has not ended. */
void ignored_on_syscall(struct thread *thread, const struct user_regs_struct *regs)
{
	struct stopped_thread stopped = { .tid = thread->tid, .regs = *regs };
	long error = interrupted_with(regs);
	if (error == ENOSYS && !sleep_is_exact(&thread->sleep))
		thread->sleep = sleep_begin();
	if (error == ENOSYS || (error >= RESTART_SYS && error <= RESTART_BLOCK))
		return;
	thread->is_disturbed |= (error == EINTR || is_transfer_cut(&stopped)) &&
	                        (thread->may_be_woken || is_ignored_signal_undelivered(thread));
	thread->may_be_woken = 0;
	if (!thread->is_disturbed)
		thread->sleep = (struct sleep){ 0 };
}

/* A single thread takes its signals itself, so its children are no reason to go on following it. */
void ignored_review(void)
{
	long long now = monotonic_ms();
	EACH_THREAD (thread)
		if (thread->followed_until < now + FOLLOW_MS / 2 && *tracee_file(thread->tid, "children") != 0 &&
		    thread_has_siblings(thread))
			ignored_on_fork(thread);
	EACH_THREAD (thread) {
		if (thread->followed_until < now)
			thread->followed_until = 0;
		thread_observe(thread);
	}
}
