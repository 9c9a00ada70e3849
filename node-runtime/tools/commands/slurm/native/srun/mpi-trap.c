/* Notices when one of several tasks starts MPI. MPICH then writes to PMI_FD, and Open MPI connects to a PMIx server. */
#define _GNU_SOURCE
#include "mpi-trap.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "native/text.h"
#include "report.h"
#include "variables.h"

/* Shell scripts use the descriptors below this one for themselves. */
enum { FIRST_FREE_FD = 20 };

static int pmi[2] = { -1, -1 }, listener = -1;

static void name_pmix_server(void)
{
	/* Each version of the PMIx library reads its own variable. */
	static const char *const VARIABLES[] = { "PMIX_SERVER_URI41", "PMIX_SERVER_URI4", "PMIX_SERVER_URI3",
		                                 "PMIX_SERVER_URI21", "PMIX_SERVER_URI2" };
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t size = sizeof address;
	char uri[64];
	listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (listener < 0 || bind(listener, (struct sockaddr *)&address, size) < 0 || listen(listener, SOMAXCONN) < 0 ||
	    getsockname(listener, (struct sockaddr *)&address, &size) < 0)
		refuse("Unable to create step: %s", strerror(errno));
	snprintf(uri, sizeof uri, "plumpos-srun.0;tcp4://127.0.0.1:%d", ntohs(address.sin_port));
	for (size_t i = 0; i < sizeof VARIABLES / sizeof *VARIABLES; i++)
		setenv(VARIABLES[i], uri, 1);
	setenv("PMIX_NAMESPACE", "plumpos-step", 1);
}

void mpi_trap_open(const struct options *options)
{
	if (options->tasks == 1 || (options->mpi != NULL && strcmp(options->mpi, "none") == 0))
		return;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pmi) < 0)
		refuse("Unable to create step: %s", strerror(errno));
	set_number("PMI_SIZE", options->tasks);
	name_pmix_server();
}

void mpi_trap_for_task(int rank)
{
	if (listener < 0)
		return;
	set_number("PMI_FD", fcntl(pmi[1], F_DUPFD, FIRST_FREE_FD));
	set_number("PMI_RANK", rank);
	set_number("PMIX_RANK", rank);
}

void mpi_trap_poll(struct pollfd fds[MPI_TRAP_FDS])
{
	fds[0] = (struct pollfd){ .fd = pmi[0], .events = POLLIN };
	fds[1] = (struct pollfd){ .fd = listener, .events = POLLIN };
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

void mpi_trap_refuse(const struct options *options)
{
	struct text line = { 0 };
	for (char **word = options->command; *word != NULL; word++)
		add_quoted(&line, *word);
	text_add(&line, "", 1);
	refuse("the tasks use MPI, and the srun of PlumpOS cannot connect them; write: mpirun -n %d%s", options->tasks,
	       line.failed ? "" : line.bytes);
}
