/* Leaves the first flock of a new file to its creator. See docs/internals/locks.md. */
#ifndef HOMEFS_FIRST_LOCK_H
#define HOMEFS_FIRST_LOCK_H

#include "request.h"

enum first_lock_role {
	/* The request is answered at once. */
	FIRST_LOCK_NONE,
	/* It comes through the descriptor that has created the file, and waits while the lock is taken. */
	FIRST_LOCK_CREATOR,
	/* It comes from another job, and waits before it takes the lock. */
	FIRST_LOCK_RIVAL,
};

/* The role of a request that does not block. Each role becomes FIRST_LOCK_NONE within a second. */
enum first_lock_role first_lock_role(struct node *node, const struct fuse_lk_in *in, uint32_t job);

/* Whether a flock of this type would fail. */
int first_lock_is_taken(struct node *node, uint32_t type);

#endif
