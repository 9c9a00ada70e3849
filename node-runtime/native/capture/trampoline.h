/* The machine code through which an original executes an injected system call. */
#ifndef CAPTURE_TRAMPOLINE_H
#define CAPTURE_TRAMPOLINE_H

#include <stdint.h>
#include <sys/user.h>

enum { TRAMPOLINE_BYTES = 192 };

/* The results with which the kernel marks an interrupted call that it will restart (include/linux/errno.h). */
enum { RESTART_SYS = 512, RESTART_NO_INTERRUPT = 513, RESTART_NO_HANDLER = 514, RESTART_BLOCK = 516 };

/* Returns the errno with which a stopped thread's system call ended, or 0 if it was not in one. */
long interrupted_with(const struct user_regs_struct *regs);

/*
 * Writes a syscall instruction, followed by code that restores this signal mask and these registers. The tracer
 * normally stops the thread after the first instruction. The rest runs only if the tracer dies, and saves the thread.
 */
void trampoline_make(unsigned char code[TRAMPOLINE_BYTES], const struct user_regs_struct *regs, uint64_t blocked);

#endif
