/* Knows which tasks of a step are between MPI_Init and MPI_Finalize, and whether those can still finish. */
#include "world.h"

#include "../report.h"

/* A task may be a script that runs several MPI programs in turn, so the calls are counted. */
static struct member {
	int initialized, finalized, has_exited;
} members[SLURM_MAX_TASKS];
static struct mpi_event first_abort;
static int task_count;

void world_open(int tasks)
{
	task_count = tasks;
}

void world_note(struct mpi_event event)
{
	if (event.rank < 0 || event.rank >= task_count)
		return;
	struct member *member = &members[event.rank];
	if (event.kind == MPI_INITIALIZED)
		member->initialized++;
	else if (event.kind == MPI_FINALIZED)
		member->finalized++;
	else if (first_abort.kind != MPI_ABORTED)
		first_abort = event;
}

void world_note_exit(int rank)
{
	members[rank].has_exited = 1;
}

int world_is_aborted(void)
{
	return first_abort.kind == MPI_ABORTED;
}

int world_failure(void)
{
	if (world_is_aborted()) {
		report_error("task %d called MPI_Abort with error code %d", first_abort.rank, first_abort.status);
		/* The tasks lose their buffered output, so even the code 0 is no success. */
		return first_abort.status & 0xff ? first_abort.status & 0xff : 1;
	}
	if (task_count == 1)
		return 0;
	int programs = 0;
	for (int rank = 0; rank < task_count; rank++)
		if (members[rank].initialized > programs)
			programs = members[rank].initialized;
	for (int rank = 0; rank < task_count; rank++) {
		const struct member *member = &members[rank];
		if (member->finalized < (member->has_exited ? programs : member->initialized - 1)) {
			report_error("task %d has left an MPI program without calling %s", rank,
			             member->initialized > member->finalized ? "MPI_Finalize" : "MPI_Init");
			return 1;
		}
	}
	return 0;
}
