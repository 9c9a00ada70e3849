/* The steps after the commit point, which replace the originals with their copies. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>

#include "process.h"
#include "state.h"

enum { MAX_KEPT = 128 };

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

/* Disarms and reads each interval timer in one call, so that it expires either in the original or in the copy. */
static void move_timers(struct task *from, struct task *to)
{
	uint64_t old = from->space->scratch, zero = old + SCRATCH_BYTES / 2;
	for (uint64_t timer = ITIMER_REAL; timer <= ITIMER_PROF; timer++) {
		must(task_call(from, SYS_setitimer, timer, zero, old), "setitimer");
		scratch_copy(from, to, sizeof(struct itimerval));
		must(task_call(to, SYS_setitimer, timer, to->space->scratch), "setitimer");
	}
}

static uint64_t signals_in(const char *status, const char *field)
{
	const char *at = status == NULL ? NULL : strstr(status, field);
	return at == NULL ? 0 : strtoull(at + strlen(field), NULL, 16);
}

/* The deputy forwards the pending signals of the first process. Those of the others are sent to their copies here. */
static void end_descendant(struct process *process)
{
	scratch_map(process->originals, 0);
	move_timers(process->originals, process->copies);
	char *status = proc_read(process->pid, "status");
	uint64_t pending = signals_in(status, "\nSigPnd:") | signals_in(status, "\nShdPnd:");
	free(status);
	for (int number = 1; number <= 64; number++)
		if (pending >> (number - 1) & 1)
			kill(process->copies[0].tid, number);
	kill(process->pid, SIGKILL);
	task_wait(process->pid);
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
	scratch_map(first, 0);
	move_timers(first, processes[0].copies);
	space_write(first->space, first->space->scratch, name, strlen(name) + 1);
	task_call(first, SYS_prctl, PR_SET_NAME, first->space->scratch);
	scratch_unmap(first);
	for (size_t i = process_count - 1; i > 0; i--)
		end_descendant(&processes[i]);
	while (task_call(first, SYS_wait4, ~0ULL, 0, WNOHANG | __WALL) > 0)
		;
	for (size_t i = process_count; i > 0; i--)
		release_copy(&processes[i - 1]);
	ptrace(PTRACE_DETACH, first->tid, 0, 0);
}
