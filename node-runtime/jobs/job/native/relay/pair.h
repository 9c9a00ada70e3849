/* One connection through the relay: the client's socket, the destination's socket and their buffers. */
#ifndef RELAY_PAIR_H
#define RELAY_PAIR_H

#include <netinet/in.h>
#include <poll.h>

#include "relay.h"

struct half {
	int fd;
	unsigned char *rest; /* bytes from this half that the other could not take yet; reading pauses meanwhile */
	size_t length;
	int is_framed; /* it leads to another relay; see forward.h */
	unsigned char header[4];
	size_t header_length, payload_left; /* of the frame that is being read */
};

struct pair {
	struct pair *next;
	enum { PAIR_GREETING, PAIR_WAITING, PAIR_CONNECTING, PAIR_ASKING, PAIR_OPEN, PAIR_ENDING, PAIR_OVER } state;
	struct half near, far; /* the client and the destination */
	int from_deputy;
	uid_t user;            /* the uid, if the client is a deputy */
	struct in6_addr home;  /* the source address, if the client is a relay */
	long long deadline;    /* for reaching PAIR_OPEN or leaving PAIR_ENDING, or for rerouting in PAIR_WAITING; in monotonic ms */
	char id[16];
	char line[MAX_LINE];  /* the greeting, and later the answer of the peer's relay */
	size_t length;
	char greeting[MAX_LINE];
};

/* If memory is exhausted, closes the descriptor and returns NULL. */
struct pair *pair_new(int fd, long long now);

/* pair_poll fills in the two poll entries, and pair_handle_events acts on their results. */
void pair_poll(const struct pair *pair, struct pollfd fds[2]);
void pair_handle_events(struct pair *pair, const struct pollfd fds[2]);

/* Looks up the destination of a pair whose greeting is complete. */
void pair_route(struct pair *pair);

void pair_free(struct pair *pair);

#endif
