/* Reads what /proc says about other processes of the job. */
#ifndef SRUN_PROCESSES_H
#define SRUN_PROCESSES_H

#include <stddef.h>

/* Returns an allocated text, which is empty if the process has ended. `directory` is the process's in /proc. */
char *read_process_file(const char *directory, const char *file, size_t *length);

/* Sets a variable that this process lacks to its value in the nearest process above that has it. */
void inherit_variable(const char *name);

#endif
