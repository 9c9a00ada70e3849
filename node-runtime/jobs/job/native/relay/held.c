/* Keeps idle connections to other relays, which saves each short job a handshake and a teardown. */
#define _GNU_SOURCE
#include "held.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/clock.h"
#include "relay.h"

/* The other relay closes a connection that sends no greeting, and this one must give it up before that. */
enum { MAX_HELD = 256, HELD_MS = GREETING_MS - 2000 };

static struct {
	int fd;
	struct in6_addr peer;
	long long until;
} held[MAX_HELD];
static int held_count;

void held_keep(int fd)
{
	struct sockaddr_in6 peer = { 0 };
	if (held_count == MAX_HELD || getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){ sizeof peer }) < 0) {
		close(fd);
		return;
	}
	held[held_count].fd = fd;
	held[held_count].peer = peer.sin6_addr;
	held[held_count++].until = monotonic_ms() + HELD_MS;
}

static int take_at(int index)
{
	int fd = held[index].fd;
	held[index] = held[--held_count];
	return fd;
}

int held_take(const struct in6_addr *peer)
{
	for (int i = held_count - 1; i >= 0; i--) {
		if (memcmp(&held[i].peer, peer, sizeof *peer) != 0)
			continue;
		char byte;
		int fd = take_at(i);
		/* The other relay may have been restarted. */
		if (recv(fd, &byte, 1, MSG_PEEK) < 0 && errno == EAGAIN)
			return fd;
		close(fd);
	}
	return -1;
}

void held_expire(long long now)
{
	for (int i = held_count - 1; i >= 0; i--)
		if (held[i].until <= now)
			close(take_at(i));
}
