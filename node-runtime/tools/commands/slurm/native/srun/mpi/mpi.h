/* Connects the tasks of an MPI program. Each would otherwise be rank 0 of its own world, and do all the work. */
#ifndef SRUN_MPI_H
#define SRUN_MPI_H

#include <poll.h>

#include "../options.h"

/* Names the process managers in the environment, if the tasks may need them. */
void mpi_open(const struct options *options, int cpus);

/* Sets the variables of the task that starts next. Returns a descriptor to close after the fork, or -1. */
int mpi_connect(int rank);

/* Fills at most one entry more than there are tasks, and returns their number. */
int mpi_poll(struct pollfd *fds);

/* Answers what the tasks have sent so far. Returns -1 if they cannot be connected. */
int mpi_serve(void);

/* Exits, and says which mpirun line to use. */
_Noreturn void mpi_refuse(const struct options *options);

#endif
