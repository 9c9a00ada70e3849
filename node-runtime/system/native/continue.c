/*
 * A stop and its SIGCONT would run handlers of the process and of its parent, and so end their sleeps early. A tracer
 * can discard both signals before any thread runs.
 */
#define _GNU_SOURCE
#include "continue.h"

#include <dirent.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hold-thread.h"
#include "pid-inside.h"

enum { PEEK_SHARED = 1 };

/* A thread that cannot be held, because a debugger has it, gets the signals. Exiting releases all others. */
static void hold_threads(const char *pid)
{
	char path[64];
	struct dirent *entry;
	snprintf(path, sizeof path, "/proc/%.20s/task", pid);
	DIR *threads = opendir(path);
	while (threads != NULL && (entry = readdir(threads)) != NULL) {
		pid_t tid = atoi(entry->d_name);
		if (tid > 0)
			hold_thread(tid);
	}
	if (threads != NULL)
		closedir(threads);
}

/* Returns whether the signal is pending for the whole process, and its details. */
static int find_pending(pid_t pid, int number, siginfo_t *info)
{
	struct {
		uint64_t offset;
		uint32_t flags, count;
	} range = { 0, PEEK_SHARED, 1 };
	for (; ptrace(PTRACE_PEEKSIGINFO, pid, &range, info) == 1; range.offset++)
		if (info->si_signo == number)
			return 1;
	return 0;
}

/* Lets the main thread take only this signal, which stops it for its tracer before it runs any of its program. */
static void discard(pid_t pid, int number)
{
	uint64_t blocked, others = ~(1ULL << (number - 1));
	siginfo_t info;
	int status = 0;
	if (ptrace(PTRACE_GETSIGMASK, pid, sizeof blocked, &blocked) < 0 ||
	    ptrace(PTRACE_SETSIGMASK, pid, sizeof others, &others) < 0)
		return;
	/* A new SIGSTOP removes a pending SIGCONT, and is then delivered in its place. */
	while (find_pending(pid, number, &info) && ptrace(PTRACE_CONT, pid, 0, 0) == 0 &&
	       waitpid(pid, &status, __WALL) == pid)
		if (status >> 8 == SIGSTOP && kill(pid, SIGSTOP) == 0)
			break;
	ptrace(PTRACE_SETSIGMASK, pid, sizeof blocked, &blocked);
}

static int is_about_stop(const siginfo_t *info, char **pids)
{
	if (info->si_code != CLD_STOPPED && info->si_code != CLD_CONTINUED)
		return 0;
	while (*pids != NULL && pid_inside(*pids) != info->si_pid)
		pids++;
	return *pids != NULL;
}

/* A process tells its parent that it has continued when its first thread resumes, so the SIGCHLDs come second. */
int continue_unnoticed(char **pids)
{
	siginfo_t info;
	for (char **pid = pids; *pid != NULL; pid++)
		hold_threads(*pid);
	for (char **pid = pids; *pid != NULL; pid++)
		if (atoi(*pid) > 0 && kill(atoi(*pid), SIGCONT) == 0)
			discard(atoi(*pid), SIGCONT);
	for (char **pid = pids; *pid != NULL; pid++)
		if (find_pending(atoi(*pid), SIGCHLD, &info) && is_about_stop(&info, pids))
			discard(atoi(*pid), SIGCHLD);
	return 0;
}
