/*
 * freeze DIRECTORY: freezes a cgroup. The kernel's freezer alone would cut blocked writes short and make waits fail, as a
 * signal does. This program therefore holds the threads first, and continues their calls.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/tracing/thread-group.h"

/* Such a thread may wait for a file server for long, and a freeze does not interrupt it. */
static int is_uninterruptible(pid_t tid)
{
	return strstr(tracee_file(tid, "status"), "\nState:\tD") != NULL;
}

/* Returns the pid of the guard that traces the thread, or 0. */
static pid_t guard_of(pid_t tid)
{
	static const char field[] = "\nTracerPid:";
	const char *line = strstr(tracee_file(tid, "status"), field);
	pid_t tracer = line == NULL ? 0 : atoi(line + strlen(field));
	return tracer > 0 && strcmp(tracee_file(tracer, "comm"), "guard\n") == 0 ? tracer : 0;
}

/* The guard holds its threads until this process exits (guard/watch.h). */
static void hold_guarded(pid_t tid)
{
	for (pid_t guard; (guard = guard_of(tid)) != 0 && kill(guard, SIGURG) == 0; pause_ms(1))
		if (is_uninterruptible(tid) || strstr(tracee_file(tid, "status"), "\nState:\tt") != NULL || strstr(tracee_file(tid, "status"), "\nState:\tZ") != NULL)
			return;
}

/* The exit releases the threads, which then meet the freezer before they run. */
int main(int argc, char **argv)
{
	FILE *processes = argc == 2 && chdir(argv[1]) == 0 ? fopen("cgroup.procs", "re") : NULL;
	FILE *threads = processes == NULL ? NULL : fopen("cgroup.threads", "re");
	if (threads == NULL) {
		fprintf(stderr, "usage: freeze CGROUP-DIRECTORY\n");
		return 2;
	}
	for (int pid; fscanf(processes, "%d", &pid) == 1;) {
		struct thread_group group = { .pid = pid, .skips_uninterruptible = 1 };
		group_stop_all(&group);
		group_continue_calls(&group, 0);
	}
	for (int tid; fscanf(threads, "%d", &tid) == 1;)
		hold_guarded(tid);
	return write(open("cgroup.freeze", O_WRONLY | O_CLOEXEC), "1", 1) != 1;
}
