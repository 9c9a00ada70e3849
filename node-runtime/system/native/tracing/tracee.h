/*
 * Access to a thread that the caller holds in a ptrace stop. The files of this directory are for x86-64 only. They are
 * linked into `capture`, `freeze`, `guard` and the libraries that are preloaded into CRIU, which must not export them.
 */
#ifndef TRACING_TRACEE_H
#define TRACING_TRACEE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/user.h>

#pragma GCC visibility push(hidden)

enum { SYSCALL_BYTES = 2, CODE_SEGMENT_64 = 0x33 };

/* The results with which the kernel marks an interrupted call that it will restart (include/linux/errno.h). */
enum { RESTART_SYS = 512, RESTART_NO_INTERRUPT = 513, RESTART_NO_HANDLER = 514, RESTART_BLOCK = 516 };

/* Returns the errno with which a stopped thread's system call ended, or 0 if it was not in one. */
long interrupted_with(const struct user_regs_struct *regs);

/* Returns the register of a system call's argument, counted from 0. */
unsigned long long *argument_of(struct user_regs_struct *regs, int index);

/* The raw system call, which a preloaded ptrace does not intercept. Returns the result or -errno. */
long trace(long request, pid_t tid, uint64_t address, void *data);

/* The length is a multiple of 8. A write also succeeds in read-only memory. Both return 0 or -1. */
int tracee_read(pid_t tid, uint64_t at, void *bytes, size_t length);
int tracee_write(pid_t tid, uint64_t at, const void *bytes, size_t length);

/* Returns the start of /proc/TID/NAME, or an empty string. The next call overwrites it. A `tid` of 0 is the caller. */
const char *tracee_file(pid_t tid, const char *name);

/* Duplicates a descriptor of the thread's process. The result is negative on failure. */
int tracee_descriptor(pid_t tid, int fd);

#pragma GCC visibility pop

#endif
