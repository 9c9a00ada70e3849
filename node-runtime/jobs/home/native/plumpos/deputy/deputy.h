/* The deputy stands in for a job at home. It handles stdio, signals, window size and job control until the job ends. */
#ifndef PLUMPOS_DEPUTY_H
#define PLUMPOS_DEPUTY_H

#include "ask.h"
#include "../io/local.h"

/*
 * Returns 1 with the job's wait status in `status`, or 0 with the exit status of a failure. Signals stay blocked after
 * the call.
 */
int deputy(const struct job *job, struct local *local, int *status);

#endif
