/* Makes the glibc of a process use only the instructions of the target. */
#ifndef GUARD_LOWER_H
#define GUARD_LOWER_H

#include "process.h"

/* All threads must be at a safe point. Returns NULL, or why the process was left unchanged. */
const char *lower_glibc(const struct process *process);

#endif
