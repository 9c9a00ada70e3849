/* What srun and its PMIx server agree on. The server also reads PMIX_NAMESPACE and SLURM_STEP_NUM_TASKS. */
#ifndef PMIX_SERVER_CALLS_H
#define PMIX_SERVER_CALLS_H

/* The server inherits the socket to which the tasks connect, and a pipe for its events. */
enum { PMIX_LISTENER_FD = 3, PMIX_EVENTS_FD };

#define PMIX_SERVER_NAME "plumpos-srun"
/* It names a directory that srun removes after the step. */
#define PMIX_DIRECTORY_VARIABLE "PMIX_SERVER_TMPDIR"

enum mpi_event_kind { MPI_INITIALIZED, MPI_FINALIZED, MPI_ABORTED };

/* An event is written before its task gets the reply, so srun can read it by the time that the task ends. */
struct mpi_event {
	int kind, rank, status;
};

#endif
