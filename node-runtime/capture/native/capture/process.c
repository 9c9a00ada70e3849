/* The table of the captured processes. */
#include "process.h"

#include <errno.h>

struct process processes[MAX_CAPTURED_PROCESSES];
size_t process_count;

struct process *process_with(uint64_t pid)
{
	for (size_t i = 0; i < process_count; i++)
		if ((uint64_t)processes[i].pid == pid)
			return &processes[i];
	fail("a process is not frozen", ESRCH);
}
