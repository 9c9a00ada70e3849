/* Recognises the databases whose users share mapped memory. See "Databases" in docs/internals/locks.md. */
#ifndef HOMEFS_DATABASES_H
#define HOMEFS_DATABASES_H

#include "request.h"

/* Each user of such a database holds a shared lock on this byte of the mapped file. */
enum { LMDB_BYTE = 0, SQLITE_BYTE = 128 };

/* Whether this is that lock. */
int databases_include(struct node *node, const struct fuse_lk_in *in);

/* Whether only SQLite takes such a lock. It guards no other file with that. */
int databases_is_lock_of_sqlite(const struct node *node, const struct fuse_lk_in *in);

/* A job's wait for an LMDB database. */
struct database_wait {
	uint32_t job;
	/* In monotonic milliseconds: when it began, and since when it has had no end in sight. */
	long long since, hopeless_since;
	int is_noted;
};

/* Tells home of a long wait. Returns whether the job fails instead, because the wait may never end. */
int databases_note_wait(struct node *node, struct database_wait *wait, int has_other_database);
void databases_end_wait(const struct database_wait *wait);

#endif
