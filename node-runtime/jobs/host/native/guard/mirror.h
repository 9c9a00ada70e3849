/* Runs functions of another process on a private copy of its memory, so that the process itself stays untouched. */
#ifndef GUARD_MIRROR_H
#define GUARD_MIRROR_H

#include "process.h"

/*
 * Calls `work` in a confined child, in which the addresses of the process's glibc, and whatever that reads, are valid.
 * `result` is memory that the child shares with the caller. `work` may make no system call.
 * Returns 0 if `work` has returned 0, and otherwise -1.
 */
int mirror_run(const struct process *process, int (*work)(void *result), void *result);

#endif
