/* Finds the files that ld.so would refuse for their x86-64 level on this host, and lets it accept them at home. */
#ifndef GUARD_LEVELS_H
#define GUARD_LEVELS_H

#include "process.h"

struct refused_file {
	uint64_t at;    /* an address at which it is mapped */
	uint64_t level; /* its trait, as a mask */
};

/* Returns whether such a file has code between these addresses. */
int levels_find_refused(const struct process *process, uint64_t start, uint64_t end, struct refused_file *file);

/* Makes ld.so accept the levels of home, because the process may go on there. */
void levels_raise(const struct process *process);

/* Takes back those of the raised levels that this host lacks. */
void levels_lower(const struct process *process);

#endif
