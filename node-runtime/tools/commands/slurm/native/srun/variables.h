/* The environment of a step's tasks. */
#ifndef SRUN_VARIABLES_H
#define SRUN_VARIABLES_H

#include "job-directory.h"
#include "options.h"

void set_number(const char *name, long value);

/* Applies --export to this process, and adds the variables that all tasks share. */
void variables_for_step(const struct options *options, const struct step_record *step);

void variables_for_task(int rank);

#endif
