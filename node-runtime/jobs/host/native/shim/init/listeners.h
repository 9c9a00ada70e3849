/* The sockets inside a job that stand in for its home's local services. */
#ifndef SHIM_LISTENERS_H
#define SHIM_LISTENERS_H

#include "native/tunnel.h"

/* The ports, and the ssh-agent. */
enum { MAX_LISTENERS = MAX_FORWARDED_PORTS + 1 };

/* The variable that tells pid 1 that 127.0.0.1 is the job's own, and not that of the machine. */
#define OWN_NETWORK "OWN_NETWORK"

/* Listens on a port of 127.0.0.1, or on the socket for PORT_SSH_AGENT. Returns the socket, or -1 with errno. */
int listener_create(unsigned port);

/* Takes over the listeners and connections that were created before the program started, and opens the tunnel. */
void listeners_open(void);

/* listeners_poll fills in up to MAX_LISTENERS entries and returns their count. listeners_accept acts on the results. */
int listeners_poll(struct pollfd *fds);
void listeners_accept(const struct pollfd *fds, int count);

#endif
