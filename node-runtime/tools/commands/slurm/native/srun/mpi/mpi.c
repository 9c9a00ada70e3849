/* Connects the tasks of an MPI program. Each would otherwise be rank 0 of its own world, and do all the work. */
#define _GNU_SOURCE
#include "mpi.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../report.h"
#include "../variables.h"
#include "native/text.h"
#include "pmi.h"
#include "pmix.h"

/* Shell scripts use the descriptors below this one for themselves. */
enum { FIRST_FREE_FD = 20 };

/* It is 0 if the tasks stay unconnected. */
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

void mpi_open(const struct options *options)
{
	static char name[64];
	leave_outer_world();
	if (options->tasks == 1 || (options->mpi != NULL && strcmp(options->mpi, "none") == 0))
		return;
	task_count = options->tasks;
	/* MPI libraries name their temporary files after this. */
	snprintf(name, sizeof name, "plumpos.%.20s.%d", getenv("SLURM_JOB_ID"), getpid());
	set_number("PMI_SIZE", task_count);
	/* MPICH 5 refuses to choose between two process managers. */
	setenv("MPIR_CVAR_PMI_VERSION", "1", 0);
	pmi_open(task_count, name);
	pmix_open(name);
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
