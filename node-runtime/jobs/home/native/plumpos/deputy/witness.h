/*
 * Tells whether a signal was sent to the deputy's process group or to the deputy alone. The kernel does not say, so the
 * deputy keeps a child in its group that blocks all signals: what is pending there was sent to the group.
 */
#ifndef PLUMPOS_WITNESS_H
#define PLUMPOS_WITNESS_H

#include <sys/types.h>

/* Starts the witness unless it runs. Signals must be blocked already. */
void witness_start(void);

/* Whether the signal that the deputy has just received from `sender` went to its whole group. */
int witness_saw(int number, pid_t sender);

void witness_stop(void);

#endif
