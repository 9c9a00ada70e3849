/* Notices when one of several tasks starts MPI. Each would otherwise be rank 0 of its own world, and do all the work.
 */
#ifndef SRUN_MPI_TRAP_H
#define SRUN_MPI_TRAP_H

#include <poll.h>

#include "options.h"

enum { MPI_TRAP_FDS = 2 };

/* Names a process manager in the environment, unless there is one task or --mpi=none. */
void mpi_trap_open(const struct options *options);

/* Call it in the task's own process. */
void mpi_trap_for_task(int rank);

/* One of these descriptors is readable once a task has called its process manager. */
void mpi_trap_poll(struct pollfd fds[MPI_TRAP_FDS]);

_Noreturn void mpi_trap_refuse(const struct options *options);

#endif
