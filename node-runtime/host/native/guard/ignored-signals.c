/* Keeps a signal that a process ignores from ending a system call unnoticed. */
#define _GNU_SOURCE
#include "ignored-signals.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/process-stat.h"
#include "request.h"

/*
 * The CPU time after which a thread has certainly looked for signals. A resumed thread does so first. A woken one may
 * have been running, and the kernel adds that time only at its next tick.
 */
enum { RESUMED_NS = 500000, WOKEN_NS = 15000000 };
enum { FOLLOW_MS = 1000, MAX_WAIT_MS = 1000, POLL_US = 50 };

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

void ignored_on_signal(struct thread *thread, int signal)
{
	struct user_regs_struct regs;
	int has_returned = trace(PTRACE_GETREGS, thread->tid, 0, &regs) == 0 && (long)regs.orig_rax >= 0 &&
	                   ((long)regs.rax == -EINTR || (long)regs.rax > 0);
	int has_watched_siblings = thread_stops_at_calls(thread) && thread_has_siblings(thread);
	if (!(has_returned || has_watched_siblings) || !(ignored_signals(thread->tid) & SIGNAL_BIT(signal)))
		return;
	if (has_returned && !thread->is_disturbed)
		thread_interrupt(thread);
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

pid_t ignored_threaded_parent(pid_t tid)
{
	const struct thread *child = thread_of(tid);
	pid_t parent = child != NULL && child->process == tid ? (pid_t)thread_status(tid, "PPid:", 10) : 0;
	if (parent == 0 || thread_status(parent, "Threads:", 10) < 2)
		return 0;
	return ignored_signals(parent) & SIGNAL_BIT(SIGCHLD) ? parent : 0;
}

/* The state in `stat` can be S for a thread that has not gone to sleep yet. `syscall` waits until that is decided. */
static int is_active(pid_t tid)
{
	char state = *stat_text(tracee_file(tid, "stat"), STAT_STATE);
	return state == 'R' || (state == 'S' && *tracee_file(tid, "syscall") == 'r');
}

static int may_take_sigchld(pid_t tid)
{
	return (thread_status(tid, "ShdPnd:", 16) & ~thread_status(tid, "SigBlk:", 16) & SIGNAL_BIT(SIGCHLD)) &&
	       (is_active(tid) || *stat_text(tracee_file(tid, "stat"), STAT_STATE) == 'D');
}

static long long cpu_ns(pid_t tid)
{
	return strtoll(tracee_file(tid, "schedstat"), NULL, 10);
}

/* Waits while the condition holds, until the thread has used this much CPU time. */
static void await_run(pid_t tid, int (*is_unsettled)(pid_t tid), long ns, long long deadline)
{
	for (long long start = cpu_ns(tid); is_unsettled(tid) && cpu_ns(tid) < start + ns && time_until(deadline) > 0;)
		usleep(POLL_US);
}

void ignored_before_reaping(pid_t parent)
{
	long long deadline = monotonic_ms() + MAX_WAIT_MS;
	EACH_THREAD(thread)
	{
		if (thread->process != parent)
			continue;
		if (thread->was_resumed && request.watched == 0)
			await_run(thread->tid, is_active, RESUMED_NS, deadline);
		thread->was_resumed = 0;
		if (thread_stops_at_calls(thread) && !thread->is_disturbed)
			thread->sleep = sleep_observe(thread->tid);
	}
}

void ignored_after_reaping(pid_t parent)
{
	long long deadline = monotonic_ms() + MAX_WAIT_MS;
	EACH_THREAD(thread)
	if (thread->process == parent && !thread_stops_at_calls(thread))
		await_run(thread->tid, may_take_sigchld, WOKEN_NS, deadline);
}
