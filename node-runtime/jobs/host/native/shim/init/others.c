/* Inspects the job's other tasks through /proc. */
#define _GNU_SOURCE
#include "others.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <termios.h>
#include <unistd.h>

/* Whether `is` holds for any task in this directory of /proc, other than pid 1. */
static int any_task(const char *directory, int (*is)(pid_t pid, int argument), int argument)
{
	struct dirent *entry;
	int found = 0;
	DIR *tasks = opendir(directory);
	while (tasks != NULL && !found && (entry = readdir(tasks)) != NULL) {
		pid_t pid = atoi(entry->d_name);
		found = pid > 1 && is(pid, argument);
	}
	if (tasks != NULL)
		closedir(tasks);
	return found;
}

/* These calls do not show which descriptors they wait for, so stdin is assumed to be one of them. */
static int waits_for_any(long call)
{
#ifdef __i386__
	if (call == SYS__newselect || call == SYS_pselect6_time64 || call == SYS_ppoll_time64)
		return 1;
#endif
	return call == SYS_select || call == SYS_pselect6 || call == SYS_poll || call == SYS_ppoll || call == SYS_epoll_wait || call == SYS_epoll_pwait;
}

/* The task's `syscall` file has the number of its current call and the arguments, as in `0 0x3 0x7ffd… …`. */
static int reads_terminal(pid_t task, int pid)
{
	char path[64];
	struct stat file;
	long call = -1;
	unsigned long fd = 0;
	snprintf(path, sizeof path, "/proc/%d/task/%d/syscall", pid, (int)task);
	FILE *state = fopen(path, "re");
	int known = state != NULL && fscanf(state, "%ld 0x%lx", &call, &fd) == 2;
	if (state != NULL)
		fclose(state);
	snprintf(path, sizeof path, "/proc/%d/fd/%lu", pid, call == SYS_read ? fd : 0);
	/* Majors 136 to 143 are pseudo-terminals, and 5:0 is /dev/tty. */
	return known && (call == SYS_read || waits_for_any(call)) && stat(path, &file) == 0 && S_ISCHR(file.st_mode) &&
	       ((major(file.st_rdev) >= 136 && major(file.st_rdev) < 144) || file.st_rdev == makedev(5, 0));
}

static int waits_for_keys(pid_t pid, int group)
{
	char tasks[32];
	snprintf(tasks, sizeof tasks, "/proc/%d/task", (int)pid);
	return getpgid(pid) == group && any_task(tasks, reads_terminal, pid);
}

static int kill_if_child(pid_t pid, int own)
{
	char path[32], line[64];
	int parent = 0;
	snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	FILE *status = fopen(path, "re");
	while (status != NULL && fgets(line, sizeof line, status) != NULL && sscanf(line, "PPid: %d", &parent) != 1)
		;
	if (status != NULL)
		fclose(status);
	if (parent == own)
		kill(pid, SIGKILL);
	return 0;
}

void others_kill_children(void)
{
	any_task("/proc", kill_if_child, getpid());
}

int others_read(int terminal)
{
	return any_task("/proc", waits_for_keys, tcgetpgrp(terminal));
}
