/* Changes which variants of its functions the glibc of a process uses. */
#ifndef GUARD_LOWER_H
#define GUARD_LOWER_H

#include "process.h"

/*
 * Makes libc use only the instructions of the target. Its variants give the same results. All threads must be at a safe
 * point. Returns NULL, or why the process was left unchanged.
 */
const char *lower_libc(const struct process *process);

/* Makes a libm or libmvec that was just relocated use the variants of the CPU on which the job has started. */
void keep_math_variants(const struct process *process, const char *path);

#endif
