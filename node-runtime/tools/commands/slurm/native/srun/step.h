/* Runs the tasks of a step to their end. */
#ifndef SRUN_STEP_H
#define SRUN_STEP_H

#include "job-directory.h"
#include "options.h"

/* Returns the exit status of srun, which is the highest of the tasks. */
int step_run(const struct options *options, struct step_record *step);

#endif
