/* A traced job must behave as an untraced one, so every signal and every job-control stop is passed on. */
#define _GNU_SOURCE
#include "events.h"

#include <errno.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "holds.h"
#include "ignored-signals.h"
#include "native/clock.h"
#include "native/process-stat.h"
#include "request.h"
#include "state.h"

enum { SYSCALL_STOP = SIGTRAP | 0x80, RUN_MS = 20, PARK_MS = 1000, MAX_STOPS_FIRST = 16 };

static int parks_all;

/* Returns the signal to deliver. */
static int on_signal(struct thread *thread, int signal)
{
	if (thread->is_init)
		return signal;
	if (hold_at_fault(thread, signal))
		return 0;
	ignored_on_signal(thread, signal);
	return signal;
}

static void on_syscall_stop(struct thread *thread)
{
	if (request.watched != 0)
		hold_before_mapping(thread);
	ignored_on_syscall(thread);
}

/* Our own signals must not interrupt the system call that this may inject. */
static void continue_disturbed(struct thread *thread)
{
	sigset_t all, before;
	struct user_regs_struct regs;
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &before);
	continue_call(thread->tid, &thread->sleep, TRACE_OPTIONS, &regs);
	sigprocmask(SIG_SETMASK, &before, NULL);
	thread->is_disturbed = 0;
	thread->sleep = (struct sleep){ 0 };
}

static void on_interrupt_stop(struct thread *thread, int is_stopped)
{
	if (thread->is_parked)
		return;
	if (thread->is_disturbed)
		continue_disturbed(thread);
	if (thread->is_stopped != is_stopped) {
		thread->is_stopped = is_stopped;
		state_write();
	}
	if (parks_all || thread->hold != NOT_HELD) {
		thread->is_parked = 1;
	} else if (thread->is_dismissed) {
		trace(PTRACE_DETACH, thread->tid, 0, NULL);
		thread_forget(thread->tid);
	} else if (is_stopped) {
		trace(PTRACE_LISTEN, thread->tid, 0, NULL);
	} else {
		thread_resume(thread, 0);
	}
}

/* After an exec, the thread that made it has the ID of its process, and its former ID is gone. */
static struct thread *on_event(pid_t tid, int event)
{
	unsigned long other = 0;
	trace(PTRACE_GETEVENTMSG, tid, 0, &other);
	if (event != PTRACE_EVENT_EXEC)
		return thread_of((pid_t)other), thread_of(tid);
	thread_forget((pid_t)other);
	thread_forget(tid);
	struct thread *thread = thread_of(tid);
	if (thread != NULL && !thread->is_init)
		hold_before_program(thread);
	return thread;
}

void events_handle(pid_t tid, int status)
{
	int event = status >> 16, signal = 0;
	if (!WIFSTOPPED(status))
		return thread_forget(tid);
	struct thread *thread = event == 0 || event == PTRACE_EVENT_STOP ? thread_of(tid) : on_event(tid, event);
	if (thread == NULL)
		return;
	if (event == PTRACE_EVENT_STOP)
		return on_interrupt_stop(thread, WSTOPSIG(status) != SIGTRAP);
	if (WSTOPSIG(status) == SYSCALL_STOP)
		on_syscall_stop(thread);
	else if (event == 0)
		signal = on_signal(thread, WSTOPSIG(status));
	/* Any stop cancels an interrupt, and counts as a sleep. */
	thread->sleep.switches++;
	if (!thread->is_disturbed)
		thread->sleep = (struct sleep){ 0 };
	if (parks_all || thread->is_disturbed || thread->is_dismissed || thread->hold != NOT_HELD)
		trace(PTRACE_INTERRUPT, tid, 0, NULL);
	thread_resume(thread, signal);
}

static void handle_event_of(pid_t tid)
{
	int status;
	if (waitpid(tid, &status, WNOHANG | __WALL) > 0)
		events_handle(tid, status);
}

/* Stops come first. While the thread that has forked the child is stopped, the SIGCHLD would wake another one. */
static void reap_for(pid_t parent, pid_t child)
{
	siginfo_t stop;
	for (int i = 0; i < MAX_STOPS_FIRST && waitid(P_ALL, 0, &stop, WSTOPPED | WNOHANG | WNOWAIT | __WALL) == 0 &&
	                stop.si_pid != 0;
	     i++)
		handle_event_of(stop.si_pid);
	ignored_before_reaping(parent);
	handle_event_of(child);
	ignored_after_reaping(parent);
}

int events_next(void)
{
	siginfo_t info;
	if (waitid(P_ALL, 0, &info, WEXITED | WNOWAIT | __WALL) < 0)
		return errno == ECHILD ? -1 : 0;
	pid_t parent = info.si_code == CLD_TRAPPED ? 0 : ignored_threaded_parent(info.si_pid);
	if (parent == 0)
		handle_event_of(info.si_pid);
	else
		reap_for(parent, info.si_pid);
	return 0;
}

static int is_any_running(void)
{
	EACH_THREAD(thread)
	if (!thread->is_parked)
		return 1;
	return 0;
}

/* SIGALRM ends each wait in time. */
static void handle_while_running(long ms)
{
	const struct timeval tick = { .tv_usec = RUN_MS * 1000L };
	setitimer(ITIMER_REAL, &(struct itimerval){ tick, tick }, NULL);
	for (long long deadline = monotonic_ms() + ms; is_any_running() && time_until(deadline) > 0;)
		if (events_next() < 0)
			thread_count = 0;
	setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, NULL);
}

void events_unpark(pid_t process)
{
	parks_all = 0;
	EACH_THREAD(thread)
	if (thread->is_parked && thread->hold == NOT_HELD && (process == 0 || thread->process == process)) {
		/* A new interrupt stop makes the thread listen again. */
		if (process == 0 && thread->is_stopped)
			trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
}

void events_run_briefly(pid_t process)
{
	events_unpark(process);
	handle_while_running(RUN_MS);
}

/* A main thread that exits before the others reports nothing. A parent after vfork stops only once its child has run.
 */
static void unblock_stragglers(void)
{
	for (int i = thread_count - 1; i >= 0; i--) {
		pid_t tid = threads[i].tid;
		char state = *stat_text(tracee_file(tid, "stat"), STAT_STATE);
		if (state == 'Z' || state == 0)
			thread_forget(tid);
		for (int child = 0; state == 'D' && child < thread_count; child++)
			if (thread_status(threads[child].tid, "PPid:", 10) == (uint64_t)threads[i].process)
				events_unpark(threads[child].process);
	}
	handle_while_running(RUN_MS);
}

void events_park_all(void)
{
	for (;;) {
		parks_all = 1;
		EACH_THREAD(thread)
		if (!thread->is_parked)
			thread_interrupt(thread);
		handle_while_running(PARK_MS);
		if (!is_any_running())
			return;
		unblock_stragglers();
	}
}

/* One thread takes a SIGSTOP and no other signal. Its siblings then stop when they are detached, before any handler. */
static void stop_process_of(const struct thread *thread)
{
	uint64_t blocked, all = ~0ULL;
	int status = 0;
	if (trace(PTRACE_GETSIGMASK, thread->tid, sizeof blocked, &blocked) < 0 ||
	    trace(PTRACE_SETSIGMASK, thread->tid, sizeof all, &all) < 0)
		return;
	/* A SIGCONT from outside removes a pending SIGSTOP, so each round sends a new one. */
	while (status >> 8 != (PTRACE_EVENT_STOP << 8 | SIGSTOP)) {
		long signal = status >> 8 == SIGSTOP ? SIGSTOP : 0;
		if ((signal == 0 && syscall(SYS_tkill, thread->tid, SIGSTOP) < 0) ||
		    trace(PTRACE_CONT, thread->tid, 0, (void *)signal) < 0)
			break;
		while (waitpid(thread->tid, &status, __WALL) < 0 && errno == EINTR)
			;
	}
	trace(PTRACE_SETSIGMASK, thread->tid, sizeof blocked, &blocked);
}

void events_leave_stopped(void)
{
	EACH_THREAD(thread)
	{
		int is_stopped = thread->is_stopped;
		for (const struct thread *earlier = threads; earlier < thread; earlier++)
			is_stopped |= earlier->process == thread->process;
		if (!is_stopped)
			stop_process_of(thread);
	}
	EACH_THREAD(thread)
	trace(PTRACE_DETACH, thread->tid, 0, NULL);
}
