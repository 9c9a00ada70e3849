/* Knows which tasks of a step are between MPI_Init and MPI_Finalize, and whether those can still finish. */
#ifndef SRUN_MPI_WORLD_H
#define SRUN_MPI_WORLD_H

#include "../../pmix-server.so/calls.h"

/* Without this call no task waits for another, and events are ignored. */
void world_open(int tasks);

void world_note(struct mpi_event event);
void world_note_exit(int rank);

int world_is_aborted(void);

/* Returns 0, or prints why the other tasks would wait for ever and returns the exit status for the step. */
int world_failure(void);

#endif
