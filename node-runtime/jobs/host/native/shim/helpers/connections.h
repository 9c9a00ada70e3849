/* The sockets that stand in for the connections of a captured process. */
#ifndef SHIM_CONNECTIONS_H
#define SHIM_CONNECTIONS_H

/*
 * Creates a connection inside the job. `addresses` is `unix`, or `LOCAL PORT REMOTE PORT` for TCP. The first end is the
 * program's and has the local address. Returns 0, or -1 with errno.
 */
int connection_create(const char *addresses, int ends[2]);

#endif
