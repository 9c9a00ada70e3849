/* The routing table that the agent writes to RELAY_DIR. */
#ifndef RELAY_ROUTE_H
#define RELAY_ROUTE_H

#include <netinet/in.h>
#include <sys/types.h>

#include "relay.h"

struct route {
	enum { ROUTE_REFUSED, ROUTE_LOCAL, ROUTE_PEER, ROUTE_WAIT, ROUTE_OVER, ROUTE_WARN } kind;
	char id[16];
	char text[MAX_LINE];        /* local: the path of the shim's socket; over: `STATUS TEXT`; warn: the text */
	char greeting[MAX_LINE];    /* peer: the greeting for its relay */
	struct sockaddr_in6 address; /* peer: its address, without the port */
};

/* Routes the greeting `ID TOKEN` of a deputy that runs as `user`. */
struct route route_out(char *line, uid_t user);

/* Routes the greeting `ID GENERATION TOKEN` of the relay on the home with this address. */
struct route route_in(char *line, const struct in6_addr *from);

#endif
