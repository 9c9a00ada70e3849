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
#include "loads.h"
#include "native/clock.h"
#include "native/process-stat.h"
#include "opens.h"
#include "request.h"
#include "state.h"

enum { SYSCALL_STOP = SIGTRAP | 0x80, RUN_MS = 20, PARK_MS = 1000, MAX_LOAD_MS = 20000, NONE = -1 };

struct orders orders;
int events_keep_all;

/* The process whose threads are being parked, or 0 for all. */
static pid_t parking = NONE;
static uid_t agent;
static sigset_t all_signals, without_sigchld;

static void interrupt_wait(int signal)
{
	(void)signal;
}

void events_take_signals(void)
{
	const int signals[] = { SIGUSR1, SIGUSR2, SIGURG, LOAD_SIGNAL };
	agent = getuid();
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		sigaddset(&without_sigchld, signals[i]);
	all_signals = without_sigchld;
	sigaddset(&all_signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &all_signals, NULL);
	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = interrupt_wait }, NULL);
	signal(SIGPIPE, SIG_IGN);
}

/* A thread finishes a load first, because the next guard would not know of it. */
static int must_park(const struct thread *thread)
{
	return thread->hold != NOT_HELD ||
	       ((parking == 0 || parking == thread->process) && (thread->is_stopped || !thread_is_loading(thread)));
}

static int must_detach(const struct thread *thread)
{
	return thread->is_dismissed && !events_keep_all && !thread_is_loading(thread);
}

/* Returns the signal to deliver. */
static int on_signal(struct thread *thread, int signal)
{
	siginfo_t info;
	if (thread->is_init || trace(PTRACE_GETSIGINFO, thread->tid, 0, &info) < 0)
		return signal;
	if (signal == SIGSTOP && info.si_code == SI_QUEUE && info.si_value.sival_int == OWN_STOP)
		return 0;
	if (hold_at_signal(thread, signal, &info))
		return 0;
	ignored_on_signal(thread, signal);
	return signal;
}

/* The timer ends the wait for an injected call if the process is killed meanwhile. */
static void continue_disturbed(struct thread *thread)
{
	struct user_regs_struct regs;
	int keeps_timeout =
		sleep_is_exact(&thread->sleep) && sleep_elapsed_ns(thread->tid, &thread->sleep) < NEGLIGIBLE_SLEEP_NS;
	setitimer(ITIMER_REAL, &(struct itimerval){ { .tv_sec = 1 }, { .tv_sec = 1 } }, NULL);
	int is_restarted = continue_call(thread->tid, keeps_timeout ? &(struct sleep){ 0 } : &thread->sleep,
	                                 TRACE_OPTIONS, &regs) == 0 &&
	                   interrupted_with(&regs) == RESTART_NO_HANDLER;
	setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, NULL);
	thread->is_disturbed = 0;
	if (!keeps_timeout || !is_restarted || !thread_stops_at_calls(thread))
		thread->sleep = (struct sleep){ 0 };
}

/* An interrupt is reported before the signal of a fault or a breakpoint, which would kill the program without a guard.
 */
static int has_signal_for_guard(const struct thread *thread)
{
	uint64_t pending = thread_status(thread->tid, "SigPnd:", 16) &
	                   (SIGNAL_BIT(SIGTRAP) | SIGNAL_BIT(SIGILL) | SIGNAL_BIT(SIGSEGV) | SIGNAL_BIT(SIGSTOP));
	return pending != 0 && !(thread->is_stopped && pending == SIGNAL_BIT(SIGSTOP)) &&
	       (pending & ~thread_status(thread->tid, "SigBlk:", 16)) != 0;
}

static void on_interrupt_stop(struct thread *thread, int is_stopped)
{
	if (thread->is_parked)
		return;
	if (thread->has_new_program)
		loads_check_process(thread, !thread->is_dismissed);
	int is_stopped_by_guard = is_stopped && thread->has_own_stop;
	thread->has_new_program = thread->has_own_stop = 0;
	if (is_stopped_by_guard) {
		kill(thread->process, SIGCONT);
		trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		return thread_resume(thread, 0);
	}
	if (thread->is_disturbed)
		continue_disturbed(thread);
	if (thread->is_stopped != is_stopped) {
		thread->is_stopped = is_stopped;
		state_write();
	}
	if ((must_park(thread) || must_detach(thread)) && has_signal_for_guard(thread))
		return thread_resume(thread, 0);
	if (must_park(thread)) {
		thread->is_parked = 1;
	} else if (must_detach(thread)) {
		trace(PTRACE_DETACH, thread->tid, 0, NULL);
		thread_forget(thread->tid);
		state_write();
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
	if (event != PTRACE_EVENT_EXEC) {
		const struct thread *child = thread_of((pid_t)other);
		struct thread *thread = thread_of(tid);
		if (thread != NULL && (child == NULL ? event != PTRACE_EVENT_CLONE : child->process != thread->process))
			ignored_on_fork(thread);
		return thread;
	}
	int has_new_program = 0;
	EACH_THREAD_OF (former, tid)
		has_new_program |= former->has_new_program;
	thread_forget((pid_t)other);
	thread_forget(tid);
	struct thread *thread = thread_of(tid);
	if (thread != NULL) {
		thread->has_new_program = has_new_program;
		thread->is_dismissed = 1;
		thread->uses_ptrace = 0;
	}
	return thread;
}

/* Returns NULL if the thread was detached. */
static struct thread *on_syscall_stop(struct thread *thread)
{
	struct user_regs_struct regs;
	pid_t tid = thread->tid;
	if (trace(PTRACE_GETREGS, tid, 0, &regs) < 0 || regs.cs != CODE_SEGMENT_64)
		return thread;
	ignored_on_syscall(thread, &regs);
	loads_on_syscall(thread, &regs);
	return thread_of(tid);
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
	if (WSTOPSIG(status) == SYSCALL_STOP && (thread = on_syscall_stop(thread)) == NULL)
		return;
	if (event == 0 && WSTOPSIG(status) != SYSCALL_STOP)
		signal = on_signal(thread, WSTOPSIG(status));
	/* Any stop cancels an interrupt, and counts as a sleep. A signal handler makes calls of its own. */
	thread->sleep.switches++;
	if (!thread->is_disturbed && !(sleep_is_exact(&thread->sleep) && thread_stops_at_calls(thread) &&
	                               (signal == 0 || is_ignored(tid, signal))))
		thread->sleep = (struct sleep){ 0 };
	if (thread->is_disturbed || thread->has_new_program || must_park(thread) || must_detach(thread))
		trace(PTRACE_INTERRUPT, tid, 0, NULL);
	thread_resume(thread, signal);
}

/* SIGCHLD would always be taken first. The only child that is not traced is the one that answers fanotify. */
void events_next(long ms)
{
	siginfo_t info;
	int status;
	pid_t tid = waitpid(-1, &status, WNOHANG | __WALL);
	if (tid > 0 && tid == opens_server)
		fail("the process for fanotify has ended");
	if (tid > 0)
		events_handle(tid, status);
	struct timespec timeout = { tid > 0 ? 0 : ms / 1000, tid > 0 ? 0 : ms % 1000 * 1000000 };
	int signal = sigtimedwait(tid > 0 ? &without_sigchld : &all_signals, &info, &timeout);
	if (signal == LOAD_SIGNAL)
		return loads_on_request(&info);
	if (signal <= 0 || info.si_code != SI_USER || info.si_uid != agent)
		return;
	orders.must_leave |= signal == SIGUSR1;
	orders.must_give_up |= signal == SIGUSR2;
	orders.freezer = signal == SIGURG ? info.si_pid : orders.freezer;
}

static int is_any_running(pid_t process)
{
	EACH_THREAD_OF (thread, process)
		if (!thread->is_parked)
			return 1;
	return 0;
}

static void handle_while_running(pid_t process, long ms)
{
	for (long long deadline = monotonic_ms() + ms; is_any_running(process) && time_until(deadline) > 0;)
		events_next(time_until(deadline));
}

void events_unpark(pid_t process)
{
	parking = NONE;
	EACH_THREAD_OF (thread, process) {
		if (!thread->is_parked || thread->hold != NOT_HELD)
			continue;
		/* A new interrupt stop makes the thread listen again, or detaches it. */
		if (process == 0 && (thread->is_stopped || must_detach(thread)))
			trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
}

void events_run_briefly(pid_t process)
{
	events_unpark(process);
	handle_while_running(0, RUN_MS);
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
	handle_while_running(0, RUN_MS);
}

/* A load that has failed never ends. After a fatal hold the job is killed, and may not stop before that. */
void events_park(pid_t process)
{
	pid_t before = parking;
	for (long long deadline = monotonic_ms() + MAX_LOAD_MS;; unblock_stragglers()) {
		parking = before == 0 ? 0 : process;
		EACH_THREAD_OF (thread, process) {
			if (time_until(deadline) == 0)
				thread->is_mapping = thread->math_loads = 0;
			if (!thread->is_parked)
				thread_interrupt(thread);
		}
		handle_while_running(process, PARK_MS);
		if (!is_any_running(process) || (process == 0 && state_urgency() == FATAL))
			break;
	}
	parking = process == 0 ? 0 : before;
}

void events_detach(pid_t process)
{
	for (struct thread *thread; (thread = thread_after(NULL, process)) != NULL;) {
		trace(PTRACE_DETACH, thread->tid, 0, NULL);
		thread_forget(thread->tid);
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
	EACH_THREAD (thread)
		if (thread == thread_after(NULL, thread->process)) {
			loads_leave(thread->tid);
			if (!thread->is_stopped)
				stop_process_of(thread);
		}
	events_detach(0);
}
