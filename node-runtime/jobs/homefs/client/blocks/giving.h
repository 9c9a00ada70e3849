/* Serves this host's blocks to the hosts that have a ticket for them. */
#ifndef HOMEFS_GIVING_H
#define HOMEFS_GIVING_H

#include "../../blocks.h"

/* Listens on the first free port for blocks, and returns it, or 0. */
unsigned giving_start(void);

/* Answers the tickets on a non-blocking connection, until one is invalid or none arrives. */
void giving_serve(int fd, const struct in6_addr *asker);

#endif
