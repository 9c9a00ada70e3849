/* Continues the system call that a freeze has interrupted (docs/internals/migration.md, "Interrupted system calls"). */
#ifndef TRACING_INTERRUPTED_CALL_H
#define TRACING_INTERRUPTED_CALL_H

#include "continuation.h"
#include "sleep-time.h"

#pragma GCC visibility push(hidden)

/*
 * Both change `thread->regs` so that the kernel restarts what remains of the call, from nothing but the thread's
 * registers and memory. They leave any other call alone. The caller stores the registers.
 */

/* timed-wait.c: a wait that has failed with EINTR, or whose timeout only this kernel knows. */
void continue_wait(struct stopped_thread *thread, const struct sleep *before);

/* timed-wait.c: whether an interrupt can end the current call of a thread that has not stopped yet. 1 if that is not known. */
int can_be_cut_short(pid_t tid);

/* transfer.c: a blocking read or write that has returned after a part of its bytes. */
void continue_transfer(struct stopped_thread *thread);

/* transfer.c: whether `continue_transfer` has anything to continue. */
int is_transfer_cut(const struct stopped_thread *thread);

/*
 * interrupt.c: applies both to a thread that is in its interrupt stop and has these ptrace options, and stores `regs`.
 * Returns -1 if it has exited or is 32-bit.
 */
int continue_call(pid_t tid, const struct sleep *before, long options, struct user_regs_struct *regs);

/*
 * reentry.c: CRIU moves a thread from its interrupted call back to the syscall instruction. A signal handler would then
 * run before the call instead of ending it, and `pause` would never return. The first function marks such a thread before
 * CRIU reads its registers, and the second puts it back into its call, and makes it stop there, before CRIU
 * releases it.
 */
void reentry_mark(struct user_regs_struct *regs);
void reentry_apply(pid_t tid);

/* reentry.c: does what the C library's ptrace does, for the functions that replace it in CRIU. */
long ptrace_as_usual(long request, pid_t tid, uint64_t address, void *data);

#pragma GCC visibility pop

#endif
