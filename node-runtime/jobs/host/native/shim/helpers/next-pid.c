/* Enters a job's PID namespace with a short-lived child. */
#define _GNU_SOURCE
#include "next-pid.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>

#include "native/pid-counter.h"
#include "native/records.h"

int next_pid_exchange(const char *host_pid, const char *next)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%lld/ns/pid", read_number(host_pid, MAX_PID));
	int pids = open(path, O_RDONLY | O_CLOEXEC);
	pid_t before = -1;
	if (pids >= 0 && setns(pids, CLONE_NEWPID) == 0)
		before = pid_counter_exchange((pid_t)read_number(next, MAX_PID));
	if (before < 0) {
		perror(path);
		return 1;
	}
	printf("%d\n", before);
	return 0;
}
