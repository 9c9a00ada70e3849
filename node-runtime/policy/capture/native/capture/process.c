/* The table of the captured processes. */
#define _GNU_SOURCE
#include "process.h"

#include <errno.h>

#include "native/tracing/tracee.h"

struct process processes[MAX_CAPTURED_PROCESSES];
size_t process_count;

struct process *process_with(uint64_t pid)
{
	for (size_t i = 0; i < process_count; i++)
		if ((uint64_t)processes[i].pid == pid)
			return &processes[i];
	fail("a process is not frozen", ESRCH);
}

int original_descriptor(const struct process *process, int fd)
{
	return (int)must(tracee_descriptor(process->pid, fd), "pidfd_getfd");
}

int copy_descriptor(int fd)
{
	return (int)must(tracee_descriptor(processes[0].copies[0].tid, fd), "pidfd_getfd");
}
