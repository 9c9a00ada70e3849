/* The processes of a step. */
#ifndef SRUN_TASKS_H
#define SRUN_TASKS_H

#include "job-directory.h"
#include "options.h"

/* Starts all tasks. Each gets a process group, unless they must be able to read the terminal. */
void tasks_start(const struct options *options, const struct step_record *step);

/* Reports the tasks that have ended, and keeps the worst result in `step`. Returns the number that still run. */
int tasks_reap(struct step_record *step);

/* `is_from_terminal` leaves out the tasks that have got the signal from there too. */
void tasks_signal(int number, int is_from_terminal);

#endif
