/* The files that -i, -o and -e name for a task. */
#ifndef SRUN_TASK_FILES_H
#define SRUN_TASK_FILES_H

#include "options.h"

/* Sets a task's stdin, stdout and stderr to new descriptors or to srun's own. Exits if a file cannot be opened. */
void task_files_open(const struct options *options, int step, int rank, int fds[3]);

#endif
