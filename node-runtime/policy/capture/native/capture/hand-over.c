/* The steps after the commit point, which replace the originals with their copies. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/homefs-calls.h"
#include "process.h"

enum { MAX_KEPT = 128, MAX_MOVED_SIGNALS = 65536 };

static uint64_t kept[MAX_KEPT];
static size_t kept_count;

void hand_over_keep(int fd)
{
	if (kept_count == MAX_KEPT)
		fail("too many descriptors", EMFILE);
	kept[kept_count++] = (uint64_t)fd;
}

/* Fails while the originals are still whole if a copy has been killed, for example for lack of memory. */
static void check_copies(void)
{
	for (size_t i = 0; i < process_count; i++) {
		scratch_map(processes[i].copies, 0);
		must(task_call(processes[i].originals, SYS_getpid, 0), "the process has exited");
	}
}

/*
 * Disarms and reads each interval timer in one call, so that it expires either in the original or in the copy. A periodic
 * timer whose SIGALRM is pending has no time left, because the kernel restarts it only when the signal is taken.
 */
static void move_timers(struct task *from, struct task *to)
{
	uint64_t old = from->space->scratch, zero = old + SCRATCH_BYTES / 2;
	struct itimerval time;
	for (uint64_t timer = ITIMER_REAL; timer <= ITIMER_PROF; timer++) {
		must(task_call(from, SYS_setitimer, timer, zero, old), "setitimer");
		space_read(from->space, old, &time, sizeof time);
		if (!timerisset(&time.it_value))
			time.it_value = time.it_interval;
		space_write(to->space, to->space->scratch, &time, sizeof time);
		must(task_call(to, SYS_setitimer, timer, to->space->scratch), "setitimer");
	}
}

static uint64_t bit_of(int signal)
{
	return 1ULL << (signal - 1);
}

/* Takes one of these signals from the task's queues without waiting. Its details are left in the scratch area. */
static long take_signal(struct task *task, uint64_t wanted)
{
	uint64_t set = task->space->scratch + PAGE, zero = task->space->scratch + SCRATCH_BYTES / 2;
	space_write(task->space, set, &wanted, sizeof wanted);
	return task_call(task, SYS_rt_sigtimedwait, set, task->space->scratch, zero, sizeof wanted);
}

static int has_own_signal(const struct task *task, uint64_t wanted)
{
	siginfo_t info;
	for (uint64_t index = 0; task_peek_signal(task, QUEUE_OF_THREAD, index, &info); index++)
		if (wanted & bit_of(info.si_signo))
			return 1;
	return 0;
}

/* Only a process itself may queue a signal in the name of another sender. A flood of signals must not hold it up. */
static void move_signals(struct process *process, uint64_t wanted)
{
	struct task *from = process->originals, *to = process->copies;
	siginfo_t info;
	for (int count = 0; count < MAX_MOVED_SIGNALS; count++) {
		/* The kernel hands out the thread's own signals first. */
		int is_for_thread = has_own_signal(from, wanted);
		long number = take_signal(from, wanted);
		if (number <= 0)
			return;
		space_read(from->space, from->space->scratch, &info, sizeof info);
		if (info.si_code == SI_TIMER) /* the copy's timer has expired too */
			continue;
		scratch_copy(from, to, sizeof info);
		if (is_for_thread)
			task_call(to, SYS_rt_tgsigqueueinfo, process->pid, process->pid, number, to->space->scratch);
		else
			task_call(to, SYS_rt_sigqueueinfo, process->pid, number, to->space->scratch);
	}
}

/* The deputy takes part in job control and follows the window's size, so it keeps those signals and forwards them. */
static void move_timers_and_signals(void)
{
	uint64_t for_deputy = bit_of(SIGCONT) | bit_of(SIGTSTP) | bit_of(SIGTTIN) | bit_of(SIGTTOU) | bit_of(SIGWINCH);
	for (size_t i = 0; i < process_count; i++) {
		scratch_map(processes[i].originals, 0);
		move_timers(processes[i].originals, processes[i].copies);
		move_signals(&processes[i], i == 0 ? ~for_deputy : ~0ULL);
	}
}

/* With a task of 0, this only tests whether the job has a file server. */
static int meet(pid_t task)
{
	int root = proc_open(processes[0].copies[0].tid, "root", O_RDONLY | O_DIRECTORY);
	int result = ioctl(root, (int)HOMEFS_MEET, &(struct homefs_meeting){ .task = (uint32_t)task });
	close(root);
	return result;
}

/* Its PID may be in a lock file, and must not be free for a moment. See docs/internals/pids.md. */
static int become_stand_in(struct process *process, const char *deputy)
{
	char program[PATH_MAX];
	snprintf(program, sizeof program, "%.*s/homefs", (int)(strrchr(deputy, '/') - deputy), deputy);
	return !process->was_stopped &&
	       task_exec(process->originals, program, (char *[]){ "homefs", "stand-in", NULL }, NULL) == 0 &&
	       ptrace(PTRACE_DETACH, process->pid, 0, 0) == 0;
}

/* The deputy must not forward the SIGCHLD for the originals of children that live on as copies. */
static void end_descendants(struct task *deputy, const char *program)
{
	int has_stand_ins = process_count > 1 && meet(0) == 0;
	for (size_t i = process_count - 1; i > 0; i--) {
		if (has_stand_ins && become_stand_in(&processes[i], program))
			continue;
		kill(processes[i].pid, SIGKILL);
		task_wait(processes[i].pid);
	}
	if (has_stand_ins)
		meet(processes[0].copies[0].tid);
	while (task_call(deputy, SYS_wait4, ~0ULL, 0, WNOHANG | __WALL) > 0)
		;
	take_signal(deputy, bit_of(SIGCHLD));
}

static void become_deputy(struct task *task, const char *deputy, char *const *args, const char *variable)
{
	long flags[MAX_KEPT];
	scratch_map(task, 0);
	for (size_t i = 0; i < kept_count; i++)
		if ((flags[i] = task_call(task, SYS_fcntl, kept[i], F_GETFD)) > 0)
			task_call(task, SYS_fcntl, kept[i], F_SETFD, 0);
	long result = task_exec(task, deputy, args, variable);
	if (result == 0)
		return;
	for (size_t i = 0; i < kept_count; i++)
		if (flags[i] > 0)
			task_call(task, SYS_fcntl, kept[i], F_SETFD, (uint64_t)flags[i]);
	scratch_unmap(task);
	fail(deputy, (int)-result);
}

static void release_copy(struct process *process)
{
	scratch_unmap(process->copies);
	if (process->was_stopped)
		kill(process->copies[0].tid, SIGSTOP);
	for (size_t i = 0; i < process->thread_count; i++)
		ptrace(PTRACE_DETACH, process->copies[i].tid, 0, 0);
}

/* No copy runs before the exec has succeeded. If it fails, the originals can therefore still resume. */
void hand_over(const char *deputy, char *const *args, const char *variable, const char *name)
{
	struct task *first = processes[0].originals;
	check_copies();
	become_deputy(first, deputy, args, variable);
	move_timers_and_signals();
	end_descendants(first, deputy);
	space_write(first->space, first->space->scratch, name, strlen(name) + 1);
	task_call(first, SYS_prctl, PR_SET_NAME, first->space->scratch);
}

void hand_over_release(void)
{
	struct task *first = processes[0].originals;
	scratch_unmap(first);
	for (size_t i = process_count; i > 0; i--)
		release_copy(&processes[i - 1]);
	ptrace(PTRACE_DETACH, first->tid, 0, 0);
}
