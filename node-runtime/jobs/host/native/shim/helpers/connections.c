/* The job's network has made both addresses of a TCP connection local, so an ordinary handshake connects the ends. */
#define _GNU_SOURCE
#include "connections.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

union address {
	struct sockaddr any;
	struct sockaddr_in ipv4;
	struct sockaddr_in6 ipv6;
};

static union address address_of(const char *text, uint16_t port)
{
	union address address = { .ipv6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) } };
	if (inet_pton(AF_INET6, text, &address.ipv6.sin6_addr) != 1)
		address.any.sa_family = inet_pton(AF_INET, text, &address.ipv4.sin_addr) == 1 ? AF_INET : AF_UNSPEC;
	return address;
}

/* Several connections can have one address in common, and a listener for home's service may join them later. */
static int bound_socket(const union address *address)
{
	int fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	return fd < 0 || bind(fd, &address->any, sizeof *address) < 0 ? -1 : fd;
}

int connection_create(const char *addresses, int ends[2])
{
	char texts[2][INET6_ADDRSTRLEN];
	uint16_t ports[2];
	if (strcmp(addresses, "unix") == 0)
		return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
	errno = EINVAL;
	if (sscanf(addresses, "%45s %hu %45s %hu", texts[0], &ports[0], texts[1], &ports[1]) != 4)
		return -1;
	union address local = address_of(texts[0], ports[0]), remote = address_of(texts[1], ports[1]);
	int listener = bound_socket(&remote);
	if (listener < 0 || listen(listener, 1) < 0 || (ends[0] = bound_socket(&local)) < 0 ||
	    connect(ends[0], &remote.any, sizeof remote) < 0 ||
	    (ends[1] = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) < 0)
		return -1;
	return close(listener);
}
