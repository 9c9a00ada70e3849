/* Records what the host has of each file, and proves at an open or a lock that this still holds. */
#ifndef HOMEFS_PROOFS_H
#define HOMEFS_PROOFS_H

#include "../../extents.h"
#include "../request.h"

int proofs_has_contents(const struct node *node);

/* Notes that the host has dropped the contents. */
void proofs_clear(struct node *node);

/* Notes that the host has changed the contents. */
void proofs_note_write(struct node *node);

/* Call it before the host gets a part of a listing that it caches. */
void proofs_note_listing(struct node *node);

/* Returns the number that proofs_end_read needs. `extent` is NULL if the read has failed. */
uint64_t proofs_begin_read(struct node *node);
void proofs_end_read(struct node *node, uint64_t number, const struct extent *extent);

/*
 * Invalidates the cached contents unless they are proved to be current. The reply to the open or lock may have to wait
 * for that. Returns the reply's length, or NO_REPLY if it follows later. `out` is NULL for a lock.
 */
int proofs_check(struct node *node, uint64_t stamp, const struct ticket *ticket, const struct fuse_open_out *out);

#endif
