/* Lets the caller have the program's exit status while the job's background processes still need a deputy. */
#ifndef PLUMPOS_SUCCESSOR_H
#define PLUMPOS_SUCCESSOR_H

#include "ask.h"

/*
 * Forks the process that serves the rest of the job. Returns 1 in that successor, 0 in the original deputy once the
 * agent watches the successor instead, and -1 if there is no successor.
 */
int successor_fork(const struct job *job, int wait_status);

#endif
