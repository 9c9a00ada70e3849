/* Decides what the host may cache, and for how long. */
#ifndef HOMEFS_LEASES_H
#define HOMEFS_LEASES_H

#include "names.h"

/* Reads the node's attributes for the host, and updates its rights. Returns -1 with errno. */
int leases_describe(struct node *node, struct fuse_attr *attributes);

/* tar skips a file without blocks, although a mapping on the host may have data for it. Such a file gets one block. */
int leases_need_block(const struct node *node, const struct fuse_attr *attributes);

/* Returns for how many seconds the host may cache the node's attributes. */
uint64_t leases_for_attributes(struct node *node);

/* Records the name, and returns for how many seconds the host may cache it. `node` is NULL for a missing name. */
uint64_t leases_for_name(struct node *directory, const char *text, struct node *node);

/* Records a name to which the host's kernel has moved a cached one with this lease. */
void leases_move_name(struct node *directory, const char *text, struct node *node, enum lease lease);

#endif
