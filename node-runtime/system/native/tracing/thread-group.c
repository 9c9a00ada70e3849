/* Lists, seizes and interrupts the threads of a process, each step for all of them before the next. */
#define _GNU_SOURCE
#include "thread-group.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>

#include "../raw-call.h"
#include "interrupted-call.h"
#include "native/process-stat.h"

enum { MIN_POLL_NS = 20000, MAX_POLL_NS = 1000000, MAX_POLLS = 25000, MAX_ROUNDS = 1000, EVENT_SHIFT = 8 };

static int is_known(const struct thread_group *group, pid_t tid)
{
	for (size_t i = 0; i < group->count; i++)
		if (group->threads[i].tid == tid)
			return 1;
	return 0;
}

static char state_of(pid_t tid)
{
	return *stat_text(tracee_file(tid, "stat"), STAT_STATE);
}

static int is_skipped(const struct thread_group *group, pid_t tid)
{
	return group->skips_uninterruptible && state_of(tid) == 'D';
}

static int add_thread(struct thread_group *group, pid_t tid)
{
	struct group_thread *threads = realloc(group->threads, (group->count + 1) * sizeof *threads);
	if (threads == NULL)
		return -1;
	group->threads = threads;
	threads[group->count++] = (struct group_thread){
		.tid = tid,
		.state = is_skipped(group, tid) ? THREAD_GONE : THREAD_LISTED,
		.gets_signals = tid == group->pid || *tracee_file(tid, "children") != 0,
		.before = sleep_observe(tid),
	};
	return 0;
}

static int list_new_threads(struct thread_group *group)
{
	char path[32];
	int result = 0;
	snprintf(path, sizeof path, "/proc/%d/task", (int)group->pid);
	DIR *directory = opendir(path);
	if (directory == NULL)
		return 0;
	for (const struct dirent *entry; result == 0 && (entry = readdir(directory)) != NULL;) {
		pid_t tid = (pid_t)strtol(entry->d_name, NULL, 10);
		if (tid > 0 && !is_known(group, tid))
			result = add_thread(group, tid);
	}
	closedir(directory);
	return result;
}

/* A traced thread stops at its first signal, and a second one would wake a thread that is not traced yet. */
int group_seize(struct thread_group *group)
{
	size_t first = group->count;
	if (list_new_threads(group) < 0)
		return -1;
	for (int gets_signals = 0; gets_signals <= 1; gets_signals++)
		for (size_t i = first; i < group->count; i++) {
			struct group_thread *thread = &group->threads[i];
			if (thread->state != THREAD_LISTED || thread->gets_signals != gets_signals)
				continue;
			long result = trace(PTRACE_SEIZE, thread->tid, 0, (void *)group->options);
			thread->state = result == 0 ? THREAD_SEIZED : THREAD_GONE;
		}
	return (int)(group->count - first);
}

/* Lets a signal that comes before the interrupt be delivered. An exec waits until the other threads are reaped. */
static enum thread_state poll_thread(const struct thread_group *group, pid_t tid)
{
	siginfo_t info = { 0 };
	if (waitid(P_PID, (id_t)tid, &info, WSTOPPED | WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
		return THREAD_GONE;
	if (info.si_pid == 0)
		return THREAD_SEIZED;
	if (info.si_code != CLD_TRAPPED) {
		if (tid != group->pid)
			waitpid(tid, NULL, __WALL);
		return THREAD_GONE;
	}
	int event = info.si_status >> EVENT_SHIFT;
	if (event == PTRACE_EVENT_STOP)
		return THREAD_STOPPED;
	trace(PTRACE_INTERRUPT, tid, 0, NULL);
	trace(PTRACE_CONT, tid, 0, (void *)(long)(event == 0 ? info.si_status : 0));
	return THREAD_SEIZED;
}

/* Looks at the stopped threads too, because an exit or exec of another one kills them. */
static size_t count_running(struct thread_group *group)
{
	size_t running = 0;
	for (size_t i = 0; i < group->count; i++) {
		struct group_thread *thread = &group->threads[i];
		if (thread->state != THREAD_GONE || thread->tid == group->pid)
			thread->state = poll_thread(group, thread->tid);
		running += thread->state == THREAD_SEIZED;
	}
	return running;
}

/* A main thread that has exited reports nothing while other threads are left. One that is in an exec replaces it. */
static int has_only_stragglers(const struct thread_group *group)
{
	for (size_t i = 0; i < group->count; i++) {
		pid_t tid = group->threads[i].tid;
		if (group->threads[i].state != THREAD_SEIZED || is_skipped(group, tid))
			continue;
		if (tid != group->pid || state_of(tid) != 'Z')
			return 0;
	}
	return 1;
}

static void report_risk(struct thread_group *group, int is_at_risk)
{
	if (group->on_risk == NULL)
		return;
	group->is_at_risk = is_at_risk;
	group->on_risk(is_at_risk);
}

static void continue_stopped(struct thread_group *group, long options)
{
	struct user_regs_struct regs;
	for (size_t i = 0; i < group->count; i++) {
		struct group_thread *thread = &group->threads[i];
		if (thread->state != THREAD_STOPPED || thread->is_continued)
			continue;
		report_risk(group, 1);
		continue_call(thread->tid, &thread->before, options, &regs);
		thread->is_continued = 1;
	}
}

static int is_in_exec(pid_t tid)
{
	long number = strtol(tracee_file(tid, "syscall"), NULL, 10);
	return number == SYS_execve || number == SYS_execveat;
}

/*
 * A thread can wait for home's files as long as the link is cut, so the others are continued meanwhile. That has to
 * wait for an exec, which would kill them in the middle of it.
 */
static void use_long_wait(struct thread_group *group)
{
	int is_exposed = 0, has_exec = 0, has_stopped = 0;
	for (size_t i = 0; i < group->count; i++) {
		const struct group_thread *thread = &group->threads[i];
		has_stopped |= thread->state == THREAD_STOPPED && !thread->is_continued;
		if (thread->state != THREAD_SEIZED)
			continue;
		is_exposed |= can_be_cut_short(thread->tid);
		has_exec |= is_in_exec(thread->tid);
	}
	int must_wait = is_exposed || (has_exec && has_stopped);
	if (!must_wait)
		continue_stopped(group, group->options);
	report_risk(group, must_wait);
}

/* No wait covers just these threads and leaves their stops unreported, so this polls. */
int group_stop(struct thread_group *group)
{
	report_risk(group, 1);
	for (size_t i = 0; i < group->count; i++)
		if (group->threads[i].state == THREAD_SEIZED)
			trace(PTRACE_INTERRUPT, group->threads[i].tid, 0, NULL);
	struct timespec pause = { 0, MIN_POLL_NS };
	for (int polls = 0; count_running(group) > 0; polls++) {
		if (pause.tv_nsec < MAX_POLL_NS)
			pause.tv_nsec *= 2;
		else if (has_only_stragglers(group))
			break;
		else if (group->on_risk != NULL)
			use_long_wait(group);
		int is_late = call(SYS_nanosleep, (long)&pause, 0, 0, 0) < 0 || polls >= MAX_POLLS;
		if (is_late && !group->is_at_risk)
			return -1;
	}
	count_running(group);
	return 0;
}

void group_stop_all(struct thread_group *group)
{
	for (int round = 0; round < MAX_ROUNDS && group_seize(group) > 0 && group_stop(group) == 0;)
		round++;
}

void group_continue_calls(struct thread_group *group, long options)
{
	continue_stopped(group, options);
	report_risk(group, 0);
	free(group->threads);
}
