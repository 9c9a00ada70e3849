/*
 * The server of PMI-1, through which the tasks of MPICH and its derivatives find each other. A task sends one line and
 * waits for one line. RFC 13 of the Flux project specifies them.
 */
#define _GNU_SOURCE
#include "pmi.h"

#include <errno.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "../report.h"
#include "native/io.h"
#include "world.h"

enum { MAX_NAME = 256, MAX_KEY = 64, MAX_VALUE = 1024, MAX_LINE = 2048 };

static struct client {
	int fd;
	size_t length;
	char line[MAX_LINE];
} * clients;

struct pair {
	char key[MAX_KEY + 1], value[MAX_VALUE + 1];
};

static int task_count, waiting_count;
static const char *name;
static void *pairs;

static int compare_keys(const void *one, const void *other)
{
	return strcmp(((const struct pair *)one)->key, ((const struct pair *)other)->key);
}

static void put(const struct pair *given)
{
	struct pair **slot = tsearch(given, &pairs, compare_keys);
	if (slot == NULL)
		fail("there is not enough memory");
	if (*slot == given)
		*slot = allocate(1, sizeof *given);
	**slot = *given;
}

void pmi_open(int tasks, const char *world_name)
{
	struct pair mapping = { .key = "PMI_process_mapping" };
	task_count = tasks;
	name = world_name;
	clients = allocate(tasks, sizeof *clients);
	/* All tasks are on one node, so they talk through shared memory. */
	snprintf(mapping.value, sizeof mapping.value, "(vector,(0,1,%d))", tasks);
	put(&mapping);
}

int pmi_connect(int rank)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		refuse("Unable to create step: %s", strerror(errno));
	clients[rank].fd = ends[0];
	return ends[1];
}

/* Returns the rest of the line after a label such as " key=", or an empty string. */
static const char *field(const char *line, const char *label)
{
	const char *at = strstr(line, label);
	return at == NULL ? "" : at + strlen(label);
}

static int is_command(const char *line, const char *command)
{
	return strcspn(line, " ") == strlen(command) && strncmp(line, command, strlen(command)) == 0;
}

static struct pair pair_in(const char *line)
{
	struct pair pair;
	const char *key = field(line, " key=");
	snprintf(pair.key, sizeof pair.key, "%.*s", (int)strcspn(key, " "), key);
	snprintf(pair.value, sizeof pair.value, "%s", field(line, " value="));
	return pair;
}

static void enter_barrier(void)
{
	waiting_count = (waiting_count + 1) % task_count;
	for (int rank = 0; waiting_count == 0 && rank < task_count; rank++)
		dprintf(clients[rank].fd, "cmd=barrier_out rc=0\n");
}

static int answer_query(int fd, const char *line)
{
	struct pair wanted = pair_in(line), **found = tfind(&wanted, &pairs, compare_keys);
	if (is_command(line, "cmd=get") && found != NULL)
		dprintf(fd, "cmd=get_result rc=0 msg=success value=%s\n", (*found)->value);
	else if (is_command(line, "cmd=get"))
		dprintf(fd, "cmd=get_result rc=-1 msg=key_not_found value=unknown\n");
	else if (is_command(line, "cmd=get_maxes"))
		dprintf(fd, "cmd=maxes rc=0 kvsname_max=%d keylen_max=%d vallen_max=%d\n", MAX_NAME, MAX_KEY,
		        MAX_VALUE);
	else if (is_command(line, "cmd=get_appnum"))
		dprintf(fd, "cmd=appnum rc=0 appnum=0\n");
	else if (is_command(line, "cmd=get_universe_size"))
		dprintf(fd, "cmd=universe_size rc=0 size=%d\n", task_count);
	else if (is_command(line, "cmd=get_my_kvsname"))
		dprintf(fd, "cmd=my_kvsname rc=0 kvsname=%s\n", name);
	else
		return -1;
	return 0;
}

static int answer(int rank, const char *line)
{
	int fd = clients[rank].fd;
	if (is_command(line, "cmd=init") && *field(line, " pmi_version=") == '1') {
		world_note((struct mpi_event){ MPI_INITIALIZED, rank, 0 });
		dprintf(fd, "cmd=response_to_init rc=0 pmi_version=1 pmi_subversion=1\n");
	} else if (is_command(line, "cmd=put")) {
		struct pair pair = pair_in(line);
		put(&pair);
		dprintf(fd, "cmd=put_result rc=0 msg=success\n");
	} else if (is_command(line, "cmd=barrier_in")) {
		enter_barrier();
	} else if (is_command(line, "cmd=finalize")) {
		world_note((struct mpi_event){ MPI_FINALIZED, rank, 0 });
		dprintf(fd, "cmd=finalize_ack rc=0\n");
	} else if (is_command(line, "cmd=abort")) {
		world_note((struct mpi_event){ MPI_ABORTED, rank, (int)strtol(field(line, " exitcode="), NULL, 10) });
	} else {
		return answer_query(fd, line);
	}
	return 0;
}

static int read_requests(int rank)
{
	struct client *client = &clients[rank];
	ssize_t count = read_some(client->fd, client->line + client->length, MAX_LINE - client->length);
	if (count <= 0) {
		close(client->fd);
		client->fd = -1;
		return 0;
	}
	client->length += (size_t)count;
	for (char *end; (end = memchr(client->line, '\n', client->length)) != NULL;) {
		*end++ = 0;
		if (answer(rank, client->line) < 0)
			return -1;
		client->length -= (size_t)(end - client->line);
		memmove(client->line, end, client->length);
	}
	return client->length == MAX_LINE ? -1 : 0;
}

void pmi_poll(struct pollfd *fds)
{
	for (int rank = 0; rank < task_count; rank++)
		fds[rank] = (struct pollfd){ .fd = clients[rank].fd, .events = POLLIN };
}

int pmi_serve(const struct pollfd *fds)
{
	for (int rank = 0; rank < task_count; rank++)
		if (fds[rank].revents != 0 && read_requests(rank) < 0)
			return -1;
	return 0;
}
