/* The servers of one user lend each other the descriptors that hold locks. */
#ifndef HOMEFS_LOANS_H
#define HOMEFS_LOANS_H

#include "cache/nodes.h"
#include "native/homefs-calls.h"

/* The server's port, which also names its control socket. */
extern unsigned server_port;

/* Returns a duplicate of the descriptor that holds the locks with this secret, or -1 with errno. */
int loans_lend(uint64_t secret);

/* A deleted file is restored as a copy, whose locks are new ones. `fd` is -1 then. Returns 0 or an errno. */
int loans_borrow(const struct node *node, const struct homefs_ticket *ticket, int *fd);

#endif
