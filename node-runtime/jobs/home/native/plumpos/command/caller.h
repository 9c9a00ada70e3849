/*
 * Carries the caller's ignored signals, limits and exported functions through the tools to the jobs that they start.
 * Node.js resets ignored signals and raises a limit, and Debian's sh, which starts it, drops the variables of bash's
 * `export -f`. A checkout's launcher sets the variables for signals and functions too.
 */
#ifndef PLUMPOS_CALLER_H
#define PLUMPOS_CALLER_H

#include <stdint.h>

/* Returns the signals that this process ignores. Bit 0 is signal 1. */
uint64_t caller_ignored_signals(void);

/*
 * Sets PLUMPOS_IGNORED_SIGNALS to that mask in hex, PLUMPOS_FUNCTION_1, _2, … to each function's NAME=VALUE, and
 * PLUMPOS_CALLER_LIMITS to the nice value followed by each soft and hard limit.
 */
void caller_save(void);

/* Applies those variables to this process, and removes them. */
void caller_restore(void);

#endif
