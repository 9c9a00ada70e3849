/* Prepares a traced process for the code that it loads, before that code runs. */
#ifndef GUARD_LOADS_H
#define GUARD_LOADS_H

#include <signal.h>

#include "threads.h"

/* Attaches to the thread that a LOAD_SIGNAL names, and answers. */
void loads_on_request(const siginfo_t *info);

/* Checks all code of the stopped thread's process, and dismisses its threads unless they need a tracer. */
void loads_check_process(const struct thread *thread, int is_needed);

/* The thread is at the entry or the exit of a system call. Entries of the table can move. */
void loads_on_syscall(struct thread *thread, const struct user_regs_struct *regs);

/* Takes the breakpoints out of a process, and raises its levels (levels.h). */
void loads_leave(pid_t tid);

#endif
