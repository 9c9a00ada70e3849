/* The child process in which signals to the deputy's process group stay pending. */
#define _GNU_SOURCE
#include "witness.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "native/process-stat.h"

#define NAME "plumpos-group"


static pid_t witness;
static unsigned long long unreported; /* the signals that earlier witnesses saw; bit n-1 is signal n */

/* With the program's name or arguments, the witness would be hit by `pkill` and counted by `pgrep`. */
static void drop_program_name(void)
{
	char line[1024];
	prctl(PR_SET_NAME, NAME);
	read_text("/proc/self/stat", line, sizeof line);
	unsigned long start = stat_number(line, STAT_ARG_START), end = stat_number(line, STAT_ARG_END);
	if (start == 0 || end <= start)
		return;
	memset((char *)start, 0, end - start);
	memcpy((char *)start, NAME, end - start <= strlen(NAME) ? end - start - 1 : strlen(NAME));
}

/* The child has no exit signal, because the deputy would forward a SIGCHLD to the job. */
static pid_t spawn(void)
{
	pid_t parent = getpid(), child = (pid_t)syscall(SYS_clone, 0, 0, 0, 0, 0);
	if (child != 0)
		return child < 0 ? 0 : child;
	syscall(SYS_close_range, 0, ~0U, 0);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	drop_program_name();
	while (getppid() == parent)
		pause();
	_exit(0);
}

void witness_start(void)
{
	if (witness == 0)
		witness = spawn();
}

static unsigned long long pending_in(pid_t pid)
{
	char path[64], status[8192];
	snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	read_text(path, status, sizeof status);
	const char *line = strstr(status, "\nShdPnd:");
	return line == NULL ? 0 : strtoull(line + strlen("\nShdPnd:"), NULL, 16);
}

static void end(pid_t pid)
{
	kill(pid, SIGKILL);
	waitpid(pid, NULL, __WALL);
}

/*
 * The kernel signals the newest member of a group first, so the witness has the signal before the deputy does. A new
 * witness then takes over, with nothing pending. Without a witness, the leader of our group, such as timeout(1), is
 * assumed to mean the group.
 */
int witness_saw(int number, pid_t sender)
{
	unsigned long long bit = 1ULL << (number - 1);
	pid_t old = witness;
	if (old == 0)
		return sender == getpgrp();
	if (pending_in(old) & bit) {
		witness = spawn();
		unreported |= pending_in(old);
		end(old);
	}
	int was_seen = (unreported & bit) != 0;
	unreported &= ~bit;
	return was_seen;
}

void witness_stop(void)
{
	if (witness != 0)
		end(witness);
	witness = 0;
}
