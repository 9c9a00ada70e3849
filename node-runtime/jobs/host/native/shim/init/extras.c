/* Opens the pipes and files that become the program's descriptors above 2. */
#define _GNU_SOURCE
#include "extras.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "native/records.h"
#include "../helpers/connections.h"
#include "../fds.h"
#include "listeners.h"

/* The program's end of each extra= record. */
static int child[MAX_EXTRAS];
/* Our end of each pipe and each file, which is one for each channel from CHANNEL_EXTRA on. */
static int kept[MAX_EXTRAS], kept_count;
/* Our ends of the connections, and the listeners. */
static int services[MAX_LISTENERS], service_count;

int extras_connect(const struct spec *spec)
{
	int ends[2];
	for (size_t i = 0; i < spec->extra_count; i++) {
		if (strncmp(spec->extras[i].kind, "socket:", 7) != 0)
			continue;
		if (connection_create(spec->extras[i].kind + 7, ends) < 0 || (child[i] = move_to_high_fd(ends[0])) < 0 ||
		    (services[service_count++] = move_to_high_fd(ends[1])) < 0)
			return -1;
	}
	return 0;
}

/* A port can be taken only if the job uses the machine's own network, where the service itself has it. */
void extras_listen(const struct spec *spec)
{
	for (size_t i = 0; i < spec->port_count && service_count < MAX_LISTENERS; i++) {
		int is_needed = spec->netns != NULL || spec->ports[i] == PORT_SSH_AGENT;
		int fd = is_needed ? move_to_high_fd(listener_create(spec->ports[i])) : -1;
		if (fd >= 0)
			services[service_count++] = fd;
	}
}

static int open_pipe(int is_input)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) < 0 || (kept[kept_count++] = move_to_high_fd(ends[is_input ? 1 : 0])) < 0)
		return -1;
	return move_to_high_fd(ends[is_input ? 0 : 1]);
}

static int find_original(const struct spec *spec, const struct stdio *stdio, size_t before, long fd)
{
	for (size_t i = 0; i < before; i++)
		if (spec->extras[i].fd == fd)
			return child[i];
	return fd >= 0 && fd < 3 ? stdio->child[fd] : -1;
}

static int open_extra(const struct spec *spec, const struct stdio *stdio, size_t i)
{
	char *kind = spec->extras[i].kind;
	errno = EINVAL;
	if (strcmp(kind, "null") == 0)
		return move_to_high_fd(open("/dev/null", O_RDWR | O_CLOEXEC));
	if (strcmp(kind, "tty") == 0)
		return stdio->slave;
	if (strcmp(kind, "in") == 0 || strcmp(kind, "out") == 0)
		return open_pipe(*kind == 'i');
	if (strncmp(kind, "file:", 5) == 0)
		return kept[kept_count++] = stdio_open_file(kind + 5);
	if (strncmp(kind, "same:", 5) == 0)
		return find_original(spec, stdio, i, read_number(kind + 5, INT32_MAX));
	return strncmp(kind, "socket:", 7) == 0 ? child[i] : spec->extras[i].borrowed;
}

int extras_open(const struct spec *spec, const struct stdio *stdio)
{
	for (size_t i = 0; i < spec->extra_count; i++)
		if ((child[i] = open_extra(spec, stdio, i)) < 0)
			return -1;
	return 0;
}

/* Everything moves above the highest requested number first, because any lower one may be requested too. */
int extras_install_in_program(const struct spec *spec, int *report)
{
	int above = 0;
	for (size_t i = 0; i < spec->extra_count; i++)
		above = spec->extras[i].fd < above ? above : spec->extras[i].fd + 1;
	int moved = above == 0 ? *report : fcntl(*report, F_DUPFD_CLOEXEC, above);
	if (moved < 0)
		return -1;
	*report = moved;
	for (size_t i = 0; i < spec->extra_count; i++)
		if ((child[i] = fcntl(child[i], F_DUPFD_CLOEXEC, above)) < 0)
			return -1;
	for (size_t i = 0; i < spec->extra_count; i++)
		if (dup2(child[i], spec->extras[i].fd) < 0)
			return -1;
	return 0;
}

int extras_install_in_init(void)
{
	for (int i = 0; i < kept_count; i++)
		if (dup2(kept[i], FD_EXTRA + i) < 0)
			return -1;
	for (int i = 0; i < service_count; i++)
		if (dup2(services[i], FD_SERVICE + i) < 0)
			return -1;
	return 0;
}
