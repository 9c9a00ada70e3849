/* The machine code through which an original executes an injected system call. */
#ifndef CAPTURE_TRAMPOLINE_H
#define CAPTURE_TRAMPOLINE_H

#include "native/tracing/tracee.h"

enum { TRAMPOLINE_BYTES = 192 };

/*
 * Writes a syscall instruction, followed by code that restores this signal mask and these registers. The tracer
 * normally stops the thread after the first instruction. The rest runs only if the tracer dies, and saves the thread.
 */
void trampoline_make(unsigned char code[TRAMPOLINE_BYTES], const struct user_regs_struct *regs, uint64_t blocked);

#endif
