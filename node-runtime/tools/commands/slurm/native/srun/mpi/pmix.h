/* Starts a PMIx server when the first task calls for one, as Open MPI does. */
#ifndef SRUN_MPI_PMIX_H
#define SRUN_MPI_PMIX_H

#include <poll.h>

/* Names the server in the environment. */
void pmix_open(const char *world_name);

struct pollfd pmix_poll(void);

/* Call it when that descriptor is ready. Returns -1 if the server could not start, or has died. */
int pmix_serve(void);

#endif
