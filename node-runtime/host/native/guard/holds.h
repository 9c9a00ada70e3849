/* Decides whether a stopped thread must not go on with this CPU, and sets its `hold` if so. */
#ifndef GUARD_HOLDS_H
#define GUARD_HOLDS_H

#include "threads.h"

/* The thread is about to get this signal. Returns whether an instruction that this CPU lacks has caused it. */
int hold_at_fault(struct thread *thread, int signal);

/* Checks the program of the thread's process, and all of its code. */
void hold_before_program(struct thread *thread);

/* The thread is in a system call stop. Checks the code that the call has mapped, if any. */
void hold_before_mapping(struct thread *thread);

/* The job cannot leave. Lets each held thread have the fate that it would have without a guard. */
void holds_give_up(void);

#endif
