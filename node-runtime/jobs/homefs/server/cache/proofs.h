/* Proves at an open or a lock that the contents which the host has cached are still those of the file. */
#ifndef HOMEFS_PROOFS_H
#define HOMEFS_PROOFS_H

#include "../../extents.h"
#include "../request.h"

/* Call it before the host gets a part of a listing that it caches. Returns the directory's stamp, or 0. */
uint64_t proofs_note_listing(struct node *node);

/* The same for a part that was read earlier, when that function returned `stamp`. */
void proofs_note_kept_listing(struct node *node, uint64_t stamp, struct ticket *ticket);

/*
 * Call these when the host opens and closes a file for reading. The first drops large contents that have cost more
 * time in comparisons than they have saved.
 */
void proofs_note_open(struct node *node, uint32_t job);
void proofs_note_use(struct node *node, long long opened_at);

/* Returns the number that proofs_end_read needs. `extent` is NULL if the read has failed. */
uint64_t proofs_begin_read(struct node *node);
void proofs_end_read(struct node *node, uint64_t number, const struct extent *extent);

/*
 * Invalidates the cached contents unless they are proved to be current. The reply to the open or lock may have to wait
 * for that. Returns the reply's length, or NO_REPLY if it follows later. `out` is NULL for a lock.
 */
int proofs_check(struct node *node, uint64_t stamp, const struct ticket *ticket, const struct fuse_open_out *out);

/* The same without waiting, for a file that a job may have mapped while it takes some other file's lock. */
void proofs_check_now(struct node *node, int fd);

#endif
