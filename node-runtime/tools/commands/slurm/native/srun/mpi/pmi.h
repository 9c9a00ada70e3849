/* The server of PMI-1, through which the tasks of MPICH and its derivatives find each other. */
#ifndef SRUN_MPI_PMI_H
#define SRUN_MPI_PMI_H

#include <poll.h>

void pmi_open(int tasks, const char *world_name);

/* Returns the task's end of a new connection. */
int pmi_connect(int rank);

/* Fills one entry for each task. */
void pmi_poll(struct pollfd *fds);

/* Returns -1 if a task has asked for something that the server cannot do. */
int pmi_serve(const struct pollfd *fds);

#endif
