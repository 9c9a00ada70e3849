/* Remembers the tasks whose open the kernel is repeating. */
#include "retries.h"

enum { SLOTS = 4096 };

/* Holds the pid plus one. */
static uint32_t retrying[SLOTS];

int retries_begin(uint32_t pid, int is_doubtful)
{
	int is_retry = retrying[pid % SLOTS] == pid + 1;
	retries_end(pid);
	if (is_doubtful && !is_retry)
		retrying[pid % SLOTS] = pid + 1;
	return is_doubtful && !is_retry;
}

void retries_end(uint32_t pid)
{
	if (retrying[pid % SLOTS] == pid + 1)
		retrying[pid % SLOTS] = 0;
}
