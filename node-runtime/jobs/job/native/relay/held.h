/* The connections to other relays that have carried a job's stream and wait for the next one. */
#ifndef RELAY_HELD_H
#define RELAY_HELD_H

#include <netinet/in.h>

/* Takes over the connection, and closes it if too many wait. */
void held_keep(int fd);

/* Returns a connection to this member, or -1 if none waits. */
int held_take(const struct in6_addr *peer);

/* Closes the connections that have waited for too long at this monotonic time. */
void held_expire(long long now);

#endif
