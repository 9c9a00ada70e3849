/*
 * lab-tunnel NAME LOCAL REMOTE: stands in for an ip6tnl link in the native lab, whose kernel may have none. It creates
 * the tun interface NAME and carries its IPv4 packets in IPv6 between the two addresses, in the format of ip6tnl.
 * It returns when the interface exists, and continues in the background until the interface is deleted.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MAX_PACKET = 65536 };

static int fail(const char *what)
{
	fprintf(stderr, "%s: %s\n", what, strerror(errno));
	return 1;
}

static int parse_address(const char *text, struct sockaddr_in6 *address)
{
	*address = (struct sockaddr_in6){ .sin6_family = AF_INET6 };
	return inet_pton(AF_INET6, text, &address->sin6_addr) == 1;
}

/* A packet that the other side does not accept is dropped, as on any link. Returns -1 if the interface is gone. */
static int forward(int from, int to)
{
	static char packet[MAX_PACKET];
	ssize_t length = read(from, packet, sizeof packet);
	if (length < 0)
		return errno == EBADFD ? -1 : 0;
	return write(to, packet, (size_t)length) < 0 && errno == EBADFD ? -1 : 0;
}

static void carry(int tun, int peer)
{
	struct pollfd ends[] = { { .fd = tun, .events = POLLIN }, { .fd = peer, .events = POLLIN } };
	for (;;) {
		poll(ends, 2, -1);
		if ((ends[0].revents != 0 && forward(tun, peer) < 0) ||
		    (ends[1].revents != 0 && forward(peer, tun) < 0))
			return;
	}
}

int main(int argc, char **argv)
{
	struct sockaddr_in6 local, remote;
	struct ifreq request = { .ifr_flags = IFF_TUN | IFF_NO_PI };
	if (argc != 4 || strlen(argv[1]) >= IFNAMSIZ || !parse_address(argv[2], &local) ||
	    !parse_address(argv[3], &remote)) {
		fprintf(stderr, "usage: lab-tunnel NAME LOCAL REMOTE\n");
		return 2;
	}
	memcpy(request.ifr_name, argv[1], strlen(argv[1]));
	int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	/* EBUSY means that another instance carries this tunnel. */
	if (tun < 0 || ioctl(tun, TUNSETIFF, &request) < 0)
		return errno == EBUSY ? 0 : fail("/dev/net/tun");
	int peer = socket(AF_INET6, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_IPIP);
	if (peer < 0 || bind(peer, (struct sockaddr *)&local, sizeof local) < 0 ||
	    connect(peer, (struct sockaddr *)&remote, sizeof remote) < 0)
		return fail(argv[3]);
	if (daemon(0, 0) < 0)
		return fail("daemon");
	carry(tun, peer);
	return 0;
}
