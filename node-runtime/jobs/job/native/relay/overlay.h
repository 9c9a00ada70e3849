/* The relay's port on the overlay, in the network namespace that the agent created for it. */
#ifndef RELAY_OVERLAY_H
#define RELAY_OVERLAY_H

#include <netinet/in.h>

/*
 * Returns the listening socket, or -1 while there is none. If the agent has written a new address, enters its namespace
 * and listens there. Unix sockets with a path keep working, because they belong to no network namespace.
 */
int overlay_listener(void);

/* Starts a non-blocking connection to a peer's relay. Returns -1 on failure. */
int overlay_connect(struct sockaddr_in6 to);

/* Sets keepalive options, so that a peer that vanishes is detected in about 15 s. */
void overlay_set_keepalive(int fd);

#endif
