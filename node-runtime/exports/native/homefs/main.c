/* Home's files on a host: a server with only the user's rights, and its FUSE client. docs/homefs.md has the design. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <limits.h>
#include <string.h>

#include "attach.h"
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

static struct sockaddr_in6 address_of(const char *text, const char *port)
{
	struct sockaddr_in6 address = { .sin6_family = AF_INET6 };
	address.sin6_port = htons((uint16_t)number_of(port, UINT16_MAX));
	if (inet_pton(AF_INET6, text, &address.sin6_addr) != 1)
		die("'%s' is not an IPv6 address", text);
	return address;
}

static void serve(char **args, size_t count)
{
	struct sockaddr_in6 address = address_of(args[0], args[1]), host = address_of(args[2], "0");
	struct account account = { .uid = number_of(args[3], UINT_MAX - 1), .group_count = count - 4 };
	account.groups = allocate(account.group_count * sizeof(gid_t));
	for (size_t i = 0; i < account.group_count; i++)
		account.groups[i] = number_of(args[4 + i], UINT_MAX - 1);
	wire_read_token();
	server_run(&address, &host.sin6_addr, &account);
}

int main(int argc, char **argv)
{
	const char *command = argc > 1 ? argv[1] : "";
	if (argc >= 7 && strcmp(command, "serve") == 0) {
		serve(argv + 2, (size_t)argc - 2);
	} else if (argc == 6 && strcmp(command, "connect") == 0) {
		struct sockaddr_in6 address = address_of(argv[2], argv[3]);
		wire_read_token();
		client_run(&address, number_of(argv[4], UINT_MAX - 1), argv[5]);
	} else if (argc % 3 == 0 && strcmp(command, "offer") == 0) {
		for (char **at = argv + 3; *at != NULL; at += 3)
			attach_to_server(argv[2], number_of(at[0], MAX_VOLUMES - 1), number_of(at[1], INT_MAX), at[2]);
	} else if (argc % 2 == 1 && strcmp(command, "mount") == 0) {
		for (char **at = argv + 3; *at != NULL; at += 2)
			attach_to_client(argv[2], number_of(at[0], MAX_VOLUMES - 1), strcmp(at[1], "file") == 0);
		attach_await_changes(argv[2]);
	} else {
		die("usage: serve ADDRESS PORT HOST UID GID... | offer PORT [VOLUME MOUNT_ID PATH]... | "
		    "connect ADDRESS PORT UID DIRECTORY | mount DIRECTORY [VOLUME file|directory]...");
	}
	return 0;
}
