/* The host's locks, as real locks at home. Each owner on the host has a descriptor of its own that holds them. */
#ifndef HOMEFS_HOLDERS_H
#define HOMEFS_HOLDERS_H

#include "request.h"

enum holder_kind { HOLDS_RANGES, HOLDS_FLOCK, HOLDS_DATABASE };

struct holder {
	struct list link, by_server, ranges;
	enum holder_kind kind;
	/* The owner is a process for POSIX locks, and an open file for the others. It is 0 until the first lock. */
	uint64_t owner, handle;
	uint32_t job, pid;
	int fd;
	/* The descriptor is a duplicate of the handle's, because the file's mode does not allow another open. */
	uint8_t shares_handle;
	/* See HOMEFS_OPEN_FILE_PROBE. */
	uint8_t is_open_file;
	/* It belongs to mapped-locks.c, and has neither an owner nor a handle. */
	uint8_t is_mapped;
	/* It passes to mapped-locks.c when its handle is closed. */
	uint8_t covers_mappings;
	/* Another server has the descriptor too, for another copy of the job. Its locks must stay as they are. */
	uint8_t is_shared;
	/* Its lock on the byte of a database's shared memory file. */
	uint32_t database_lock;
	uint8_t database_byte;
	/* The secrets of the ticket that it has issued, and of the one with which it came. */
	uint64_t secret, borrowed_secret;
};

extern struct list all_holders;

/* Sets or removes a lock without waiting. Returns 0 or a negative errno. */
int holders_set(struct node *node, const struct fuse_lk_in *in, uint32_t job);

/* Adds the holder for the next new owner of the handle. It takes over `fd` unless that is -1. Returns NULL with errno.
 */
struct holder *holders_expect(struct node *node, enum holder_kind kind, uint64_t handle, int fd);

/* Adds a holder that takes over `fd`. */
struct holder *holders_add(struct node *node, enum holder_kind kind, uint64_t owner, uint64_t handle, int fd);

/* Sets or removes a lock at home, without recording its range. Returns 0 or a negative errno. */
int holder_lock(const struct holder *holder, const struct fuse_file_lock *lock);

void holder_drop(struct node *node, struct holder *holder);
/* Returns NULL if the owner has no holder of this kind. */
struct holder *holders_find(const struct node *node, enum holder_kind kind, uint64_t owner);

/* Finds a lock that conflicts with this one. Returns 0 or a negative errno. */
int holders_test(struct node *node, const struct fuse_lk_in *in, struct fuse_file_lock *conflict);

/* Releases the fcntl locks of a process that has closed a descriptor of the file. */
void holders_drop_owner(struct node *node, uint64_t owner);

/* Releases the locks that were set through a handle that is now closed. */
void holders_drop_handle(struct node *node, uint64_t handle);

/* Releases the locks of a job that home has given up. */
void holders_drop_job(struct node *node, uint32_t job);
/* Whether this host has the node to itself as the shared memory of a database. */
int holders_have_database(const struct node *node);

/* Whether this is the lock that every connection to such a database holds. */
int holders_is_database_byte(struct node *node, const struct fuse_lk_in *in);

#endif
