/* Watches the processes on this side that have stand-ins on the other one. */
#ifndef HOMEFS_ORIGINALS_H
#define HOMEFS_ORIGINALS_H

#include "process-facts.h"

/* Returns a descriptor that is readable when originals_collect has work. */
int originals_start(void);

/*
 * Sends the note, whose `origin` is the process, and later a PROCESS_GONE.
 * `facts` is NULL if the other side must not learn its title. `init` is the PID 1 of its job, or 0.
 */
void originals_announce(struct process_note note, const struct process_facts *facts, uint32_t init);

/* Delivers the signals of a PROCESS_SIGNALLED, as soon as no migration holds the process. */
void originals_signal(const struct process_note *note);

/* Waits for the end of the process, and returns whether it is still alive. */
int originals_survives(uint32_t origin, int timeout_ms);

/* Reports the ends of processes. Call it before requests are read, which may follow from such an end. */
void originals_collect(void);

/* Call it when the other side has no stand-ins left. */
void originals_forget_all(void);

/* Returns the milliseconds until the next call, or -1. */
long originals_check_if_due(void);

#endif
