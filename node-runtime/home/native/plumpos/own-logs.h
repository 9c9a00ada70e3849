/* Lets a Slurm job append to its logs by itself, so that it finds there what it has just printed. */
#ifndef PLUMPOS_OWN_LOGS_H
#define PLUMPOS_OWN_LOGS_H

#include "local.h"

/*
 * Offers the job the files of stdout and stderr in place of pipes. The agent can still choose pipes
 * (home/core/own-logs.ts). Call it after clues_read.
 */
void own_logs_offer(struct local *local);

#endif
