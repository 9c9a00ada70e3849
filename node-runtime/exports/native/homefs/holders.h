/* The host's locks, as real locks at home. Each owner on the host has a descriptor of its own that holds them. */
#ifndef HOMEFS_HOLDERS_H
#define HOMEFS_HOLDERS_H

#include "request.h"

/* Sets or removes a lock without waiting. Returns 0 or a negative errno. */
int holders_set(struct node *node, const struct fuse_lk_in *in);

/* Finds a lock that conflicts with this one. Returns 0 or a negative errno. */
int holders_test(struct node *node, const struct fuse_lk_in *in, struct fuse_file_lock *conflict);

/* Releases the fcntl locks of a process that has closed a descriptor of the file. */
void holders_drop_owner(struct node *node, uint64_t owner);

/* Releases the locks that were set through a handle that is now closed. */
void holders_drop_handle(struct node *node, uint64_t handle);

/* Whether this host has the node to itself as the shared memory of a SQLite database in WAL mode. */
int holders_have_database(const struct node *node);

#endif
