/*
 * A CPU without LZCNT and TZCNT executes them as BSR and BSF, without a fault. The guard therefore puts a breakpoint in
 * the place of their prefix, and computes their results itself.
 */
#ifndef GUARD_BIT_COUNTS_H
#define GUARD_BIT_COUNTS_H

#include "code.h"
#include "process.h"

/* Makes the record of the breakpoints, which the guard's children share. */
void bit_counts_start(void);

int bit_counts_are_used(void);

/* Both change the memory of a process, which must be traced from the first to the second. */
void bit_counts_insert(const struct process *process, const struct mapping *mapping, const struct code *code);
void bit_counts_remove(const struct process *process);

/* The thread is about to get a SIGTRAP. If that is for one of the breakpoints, emulates it and returns its trait. */
enum trait bit_counts_emulate(pid_t tid);

#endif
