/* Gives the job's socket what the original's has: unread data, options and a closed direction. */
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "process.h"

/* SO_BUF_LOCK tells which buffer sizes the program has set. The kernel tunes the others. */
enum { BUFFER_LOCKS = 72, SEND_LOCK = 1, RECEIVE_LOCK = 2, MAX_OPTION_BYTES = 32 };

static const struct option {
	int level, name;
} OPTIONS[] = {
	{ SOL_SOCKET, SO_KEEPALIVE }, { SOL_SOCKET, SO_REUSEADDR },      { SOL_SOCKET, SO_REUSEPORT },
	{ SOL_SOCKET, SO_OOBINLINE }, { SOL_SOCKET, SO_RCVLOWAT },       { SOL_SOCKET, SO_LINGER },
	{ SOL_SOCKET, SO_RCVTIMEO },  { SOL_SOCKET, SO_SNDTIMEO },       { IPPROTO_IP, IP_TOS },
	{ IPPROTO_IP, IP_TTL },       { SOL_SOCKET, SO_PRIORITY },       { IPPROTO_TCP, TCP_NODELAY },
	{ IPPROTO_TCP, TCP_CORK },    { IPPROTO_TCP, TCP_KEEPIDLE },     { IPPROTO_TCP, TCP_KEEPINTVL },
	{ IPPROTO_TCP, TCP_KEEPCNT }, { IPPROTO_TCP, TCP_USER_TIMEOUT }, { IPPROTO_TCP, TCP_NOTSENT_LOWAT },
};

/* These matter only for a socket that has no peer yet. */
static const struct option EARLY_OPTIONS[] = {
	{ SOL_SOCKET, SO_BROADCAST },
	{ SOL_SOCKET, SO_DONTROUTE },
	{ SOL_SOCKET, SO_PASSCRED },
	{ SOL_SOCKET, SO_TIMESTAMP },
	{ SOL_SOCKET, SO_TIMESTAMPNS },
	{ IPPROTO_IP, IP_PKTINFO },
	{ IPPROTO_IP, IP_RECVERR },
	{ IPPROTO_IP, IP_RECVTOS },
	{ IPPROTO_IP, IP_RECVTTL },
	{ IPPROTO_IP, IP_FREEBIND },
	{ IPPROTO_IP, IP_MTU_DISCOVER },
	{ IPPROTO_IP, IP_MULTICAST_TTL },
	{ IPPROTO_IP, IP_MULTICAST_LOOP },
	{ IPPROTO_IPV6, IPV6_V6ONLY },
	{ IPPROTO_IPV6, IPV6_RECVPKTINFO },
	{ IPPROTO_IPV6, IPV6_RECVERR },
	{ IPPROTO_IPV6, IPV6_TCLASS },
	{ IPPROTO_IPV6, IPV6_UNICAST_HOPS },
	{ IPPROTO_IPV6, IPV6_MULTICAST_HOPS },
	{ IPPROTO_IPV6, IPV6_MULTICAST_LOOP },
	{ IPPROTO_TCP, TCP_DEFER_ACCEPT },
	{ IPPROTO_UDP, UDP_CORK },
	{ IPPROTO_UDP, UDP_SEGMENT },
	{ IPPROTO_UDP, UDP_GRO },
};

static int number_of(int fd, int name)
{
	int value = 0;
	getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){ sizeof value });
	return value;
}

/* The kernel doubles the size that it is given. */
static void set_buffer(int fd, int name, int bytes)
{
	if (setsockopt(fd, SOL_SOCKET, name, &(int){ bytes / 2 }, sizeof(int)) < 0)
		fail("setting a buffer size", errno);
}

void sockets_copy_queue(struct process *process, int from, int to)
{
	int source = original_descriptor(process, from), target = copy_descriptor(to), length = 0;
	if (ioctl(source, FIONREAD, &length) < 0)
		fail("reading a socket's queue", errno);
	char *bytes = malloc((size_t)length + 1);
	if (bytes == NULL)
		fail("memory", ENOMEM);
	int usual = number_of(target, SO_SNDBUF);
	set_buffer(target, SO_SNDBUFFORCE, usual + 2 * length);
	errno = EMSGSIZE;
	if (length > 0 && (recv(source, bytes, (size_t)length, MSG_PEEK | MSG_DONTWAIT) != length ||
	                   send(target, bytes, (size_t)length, MSG_DONTWAIT) != length))
		fail("copying a socket's queue", errno);
	set_buffer(target, SO_SNDBUFFORCE, usual);
	free(bytes);
	close(source);
	close(target);
}

/* An option that the socket's family lacks cannot be read. */
static void copy_option(int source, int target, struct option option)
{
	char wanted[MAX_OPTION_BYTES] = "", present[MAX_OPTION_BYTES] = "";
	socklen_t length = sizeof wanted;
	if (getsockopt(source, option.level, option.name, wanted, &length) < 0)
		return;
	getsockopt(target, option.level, option.name, present, &(socklen_t){ sizeof present });
	if (memcmp(wanted, present, length) != 0 && setsockopt(target, option.level, option.name, wanted, length) < 0)
		fail("setting a socket's option", errno);
}

static int is_connected(int fd)
{
	struct sockaddr peer;
	return getpeername(fd, &peer, &(socklen_t){ sizeof peer }) == 0;
}

void sockets_copy_state(struct process *process, int from, int to)
{
	int source = original_descriptor(process, from), target = copy_descriptor(to);
	int locks = number_of(source, BUFFER_LOCKS);
	struct pollfd events = { .fd = source, .events = POLLPRI };
	if (poll(&events, 1, 0) > 0 && events.revents & (POLLERR | POLLPRI))
		refuse("socket-error");
	for (size_t i = 0; i < sizeof OPTIONS / sizeof OPTIONS[0]; i++)
		copy_option(source, target, OPTIONS[i]);
	if (locks & SEND_LOCK)
		set_buffer(target, SO_SNDBUFFORCE, number_of(source, SO_SNDBUF));
	if (locks & RECEIVE_LOCK)
		set_buffer(target, SO_RCVBUFFORCE, number_of(source, SO_RCVBUF));
	int has_peer = is_connected(source) || is_connected(target);
	for (size_t i = 0; !has_peer && i < sizeof EARLY_OPTIONS / sizeof EARLY_OPTIONS[0]; i++)
		copy_option(source, target, EARLY_OPTIONS[i]);
	/* An empty write sends nothing, and fails only if this direction has been shut down. */
	if (has_peer && send(source, "", 0, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 && errno == EPIPE)
		shutdown(target, SHUT_WR);
	close(source);
	close(target);
}
