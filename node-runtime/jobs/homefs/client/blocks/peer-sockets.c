/* Transfers with a deadline, on the non-blocking sockets between hosts. */
#define _GNU_SOURCE
#include "peer-sockets.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "native/clock.h"

static int transfer(int fd, char *bytes, size_t length, short direction, long timeout_ms)
{
	long long deadline = monotonic_ms() + timeout_ms;
	while (length > 0) {
		ssize_t count =
			direction == POLLIN ? recv(fd, bytes, length, 0) : send(fd, bytes, length, MSG_NOSIGNAL);
		if (count > 0) {
			bytes += count;
			length -= (size_t)count;
		} else if (count == 0 || (errno != EAGAIN && errno != EINTR) ||
		           poll(&(struct pollfd){ fd, direction, 0 }, 1, (int)time_until(deadline)) == 0) {
			return -1;
		}
	}
	return 0;
}

int peer_send(int fd, const void *bytes, size_t length)
{
	return transfer(fd, (char *)bytes, length, POLLOUT, PEER_TIMEOUT_MS);
}

int peer_receive(int fd, void *bytes, size_t length, long timeout_ms)
{
	return transfer(fd, bytes, length, POLLIN, timeout_ms);
}

int peer_socket(int flags)
{
	int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	return fd;
}
