/* Brings the host's view of one file up to date for an open or a lock. */
#ifndef HOMEFS_FRESHNESS_H
#define HOMEFS_FRESHNESS_H

#include "../request.h"

/*
 * Compares the file with what the host has got, and sends what it needs. This relies on no event and on no earlier
 * invalidation. `out` is the reply to an open, and NULL for a lock. Returns its length, or NO_REPLY if it follows
 * later.
 */
int freshness_ensure(struct node *node, struct ticket *ticket, const struct fuse_open_out *out, int reads);

#endif
