/* Keeps a thread from going on with this CPU, so that its job can go home. */
#ifndef GUARD_HOLDS_H
#define GUARD_HOLDS_H

#include <signal.h>

#include "state.h"
#include "threads.h"

/* Reports the file that is mapped at this address. With NOT_HELD the thread goes on. */
void hold(struct thread *thread, enum hold kind, enum urgency urgency, const char *reason, uint64_t at);

/* The thread is about to get this signal. Returns whether this CPU is the cause, and the signal must be dropped. */
int hold_at_signal(struct thread *thread, int signal, const siginfo_t *info);

/* Lets held threads take their signals, and withdraws the report when none is left. */
void holds_review(void);

/* The job cannot leave. Lets each held thread go on here. */
void holds_give_up(void);

#endif
