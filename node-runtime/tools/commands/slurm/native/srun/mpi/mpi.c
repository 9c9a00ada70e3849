/* Connects the tasks of an MPI program. Each would otherwise be rank 0 of its own world, and do all the work. */
#define _GNU_SOURCE
#include "mpi.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../report.h"
#include "../scratch.h"
#include "../variables.h"
#include "native/exec.h"
#include "native/text.h"
#include "pmi.h"
#include "pmix.h"
#include "world.h"

/* Shell scripts use the descriptors below this one for themselves. */
enum { FIRST_FREE_FD = 20 };

/* The number of connected tasks, or 0 if the step has no MPI server. */
static int task_count;

/* The tasks of a nested step must not take the place of the task around them. */
static void leave_outer_world(void)
{
	static const char *const PREFIXES[] = { "PMI_FD=",    "PMI_RANK=",       "PMI_SIZE=",
		                                "PMIX_RANK=", "PMIX_NAMESPACE=", "PMIX_SERVER_URI" };
	char **kept = environ;
	for (char **entry = environ; *entry != NULL; entry++) {
		int is_outer = 0;
		for (size_t i = 0; i < sizeof PREFIXES / sizeof *PREFIXES; i++)
			is_outer |= strncmp(*entry, PREFIXES[i], strlen(PREFIXES[i])) == 0;
		if (!is_outer)
			*kept++ = *entry;
	}
	*kept = NULL;
}

static void configure_open_mpi(int cpus)
{
	/* Open MPI 5 tells the shared memory of two steps apart by only 16 bits, and leaves it to srun to remove it. */
	static const char *const DIRECTORIES[] = { "OMPI_MCA_btl_sm_backing_directory",
		                                   "OMPI_MCA_btl_vader_backing_directory",
		                                   "OMPI_MCA_osc_sm_backing_directory",
		                                   "OMPI_MCA_osc_rdma_backing_directory" };
	for (size_t i = 0; i < sizeof DIRECTORIES / sizeof *DIRECTORIES; i++)
		setenv(DIRECTORIES[i], scratch_directory(), 1);
	if (task_count > cpus)
		setenv("OMPI_MCA_mpi_yield_when_idle", "1", 0);
}

/* Up to version 4, whose daemon is orted, Open MPI refuses to run in a step without a server, even alone. */
static int has_old_open_mpi(void)
{
	char path[PATH_MAX];
	return find_program("orted", getenv("PATH"), path, sizeof path) == 0;
}

void mpi_open(const struct options *options, int cpus)
{
	static char name[64];
	leave_outer_world();
	if ((options->mpi != NULL && strcmp(options->mpi, "none") == 0) || (options->tasks == 1 && !has_old_open_mpi()))
		return;
	snprintf(name, sizeof name, "plumpos.%.20s.%d", getenv("SLURM_JOB_ID"), getpid());
	pmix_open(name);
	/* MPICH 5 refuses to choose between two process managers. */
	setenv("MPIR_CVAR_PMI_VERSION", "1", 0);
	task_count = options->tasks;
	configure_open_mpi(cpus);
	set_number("PMI_SIZE", task_count);
	pmi_open(task_count, name);
	world_open(task_count);
}

int mpi_connect(int rank)
{
	if (task_count == 0)
		return -1;
	int end = pmi_connect(rank), inherited = fcntl(end, F_DUPFD, FIRST_FREE_FD);
	if (inherited < 0)
		refuse("Unable to create step: %s", strerror(errno));
	close(end);
	set_number("PMI_FD", inherited);
	set_number("PMI_RANK", rank);
	set_number("PMIX_RANK", rank);
	return inherited;
}

int mpi_poll(struct pollfd *fds)
{
	fds[0] = pmix_poll();
	pmi_poll(fds + 1);
	return 1 + task_count;
}

int mpi_serve(void)
{
	struct pollfd fds[1 + SLURM_MAX_TASKS];
	if (poll(fds, (nfds_t)mpi_poll(fds), 0) <= 0)
		return 0;
	return fds[0].revents != 0 && pmix_serve() < 0 ? -1 : pmi_serve(fds + 1);
}

static void add_quoted(struct text *line, const char *word)
{
	static const char PLAIN[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=./,:@%";
	size_t quotes = *word == 0 || word[strspn(word, PLAIN)] != 0;
	text_add(line, " '", 1 + quotes);
	for (const char *at = word; *at != 0; at++)
		text_add(line, *at == '\'' ? "'\\''" : at, *at == '\'' ? 4 : 1);
	text_add(line, "'", quotes);
}

void mpi_refuse(const struct options *options)
{
	struct text line = { 0 };
	for (char **word = options->command; *word != NULL; word++)
		add_quoted(&line, *word);
	text_add(&line, "", 1);
	refuse("the srun of PlumpOS cannot connect the tasks of this MPI program; write: mpirun -n %d%s",
	       options->tasks, line.failed ? "" : line.bytes);
}
