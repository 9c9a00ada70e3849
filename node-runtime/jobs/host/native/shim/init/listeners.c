/* Accepts a job's connections to its home's local services, and passes them to the tunnel. */
#define _GNU_SOURCE
#include "listeners.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/unix.h"
#include "../fds.h"

static struct listener {
	int fd;
	unsigned port;
} listeners[MAX_LISTENERS];
static int listener_count;

/* It listens on all of the job's addresses, because home's host name can resolve to any: Debian uses 127.0.1.1. */
int listener_create(unsigned port)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr = { htonl(INADDR_ANY) } };
	if (port == PORT_SSH_AGENT)
		return unix_listen(SSH_AGENT_SOCKET, 0666);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	if (bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	close(fd);
	return -1;
}

static void add(int fd, unsigned port)
{
	if (fd >= 0 && fcntl(fd, F_SETFL, O_NONBLOCK) == 0)
		listeners[listener_count++] = (struct listener){ fd, port };
}

static int is_listening(unsigned port)
{
	for (int i = 0; i < listener_count; i++)
		if (listeners[i].port == port)
			return 1;
	return 0;
}

/* A port that the job's own program has bound stays with that program. */
static void listen_on(const unsigned *ports, size_t count)
{
	for (int i = listener_count - 1; i >= 0; i--) {
		int is_wanted = listeners[i].port == PORT_SSH_AGENT;
		for (size_t k = 0; k < count; k++)
			is_wanted |= ports[k] == listeners[i].port;
		if (is_wanted)
			continue;
		close(listeners[i].fd);
		listeners[i] = listeners[--listener_count];
	}
	for (size_t k = 0; k < count && listener_count < MAX_LISTENERS; k++)
		if (ports[k] != PORT_SSH_AGENT && !is_listening(ports[k]))
			add(listener_create(ports[k]), ports[k]);
}

void listeners_open(void)
{
	for (int fd = FD_SERVICE; fd < FD_PARENT; fd++) {
		struct sockaddr_in at = { 0 };
		if (getsockname(fd, (struct sockaddr *)&at, &(socklen_t){ sizeof at }) < 0)
			break;
		int is_listener = 0;
		getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &is_listener, &(socklen_t){ sizeof is_listener });
		if (is_listener)
			add(fd, at.sin_family == AF_INET ? ntohs(at.sin_port) : PORT_SSH_AGENT);
		else
			tunnel_adopt(fd);
	}
	tunnel_open((struct tunnel_end){ .out = &sources[CHANNEL_TUNNEL_OUT], .in = &sinks[CHANNEL_TUNNEL_IN],
	                                 .listen = getenv(OWN_NETWORK) == NULL ? NULL : listen_on });
}

int listeners_poll(struct pollfd *fds)
{
	int count = listener_count > 0 && tunnel_has_room() ? listener_count : 0;
	for (int i = 0; i < count; i++)
		fds[i] = (struct pollfd){ .fd = listeners[i].fd, .events = POLLIN };
	return count;
}

void listeners_accept(const struct pollfd *fds, int count)
{
	int fd;
	for (int i = 0; i < count; i++)
		while (fds[i].revents && tunnel_has_room() && (fd = accept4(listeners[i].fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0)
			tunnel_add(fd, listeners[i].port);
}
