/* Home's files on a host: a server with only the user's rights, and its FUSE client. docs/homefs.md has the design. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <limits.h>
#include <string.h>

#include "client.h"
#include "native/records.h"
#include "process.h"
#include "server.h"
#include "wire.h"

static unsigned number_of(const char *text, long long max)
{
	long long number = read_number(text, max);
	if (number < 0)
		die("'%s' is not a number up to %lld", text, max);
	return (unsigned)number;
}

/* Reads GID[,GID…] into an array, of which the first is the primary group. */
static size_t read_groups(char *text, gid_t **groups)
{
	size_t count = 0;
	*groups = allocate((strlen(text) / 2 + 1) * sizeof(gid_t));
	for (char *rest; text != NULL; text = rest) {
		rest = cut_at(text, ',');
		(*groups)[count++] = number_of(text, UINT_MAX - 1);
	}
	return count;
}

int main(int argc, char **argv)
{
	struct sockaddr_in6 address = { .sin6_family = AF_INET6 };
	int serves = argc > 6 && strcmp(argv[1], "serve") == 0, mounts = argc > 5 && strcmp(argv[1], "mount") == 0;
	if ((!serves && !mounts) || inet_pton(AF_INET6, argv[2], &address.sin6_addr) != 1)
		die("usage: serve ADDRESS PORT UID GID[,GID...] VOLUME... | mount ADDRESS PORT UID MOUNTPOINT...");
	address.sin6_port = htons((uint16_t)number_of(argv[3], UINT16_MAX));
	uid_t uid = number_of(argv[4], UINT_MAX - 1);
	if (argc - 5 - serves > MAX_VOLUMES)
		die("at most %d file systems can be served", MAX_VOLUMES);
	wire_read_token();
	if (mounts)
		client_run(&address, uid, argv + 5);
	struct account account = { .uid = uid };
	account.group_count = read_groups(argv[5], &account.groups);
	server_run(&address, &account, argv + 6);
}
