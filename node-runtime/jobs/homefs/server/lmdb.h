/* Keeps writers of one LMDB database on several members apart. See "LMDB" in docs/internals/fences.md. */
#ifndef HOMEFS_LMDB_H
#define HOMEFS_LMDB_H

#include "../page-changes.h"
#include "handles.h"

/* Call it for each new handle. */
void lmdb_note_open(struct handle *handle);

/* A write or a writeback. `lock` is NULL unless the file belongs to a database, and `data` unless it is its data. */
struct lmdb_write {
	struct node *data, *lock;
};

/* These two return HOMEFS_DATABASE_CONFLICT or 0. After a conflict in the first, nothing may be written. */
int lmdb_begin_write(struct lmdb_write *write, const struct handle *handle);
int lmdb_end_write(const struct lmdb_write *write, uint64_t offset, int is_mapped);

/*
 * Call it for each page of a writeback, before that is written. If another member holds the mutex, this takes the
 * host's copy of it out of the change, and outdates the host's writers.
 */
void lmdb_protect_mutex(const struct lmdb_write *write, struct page_change *change);

/*
 * The first program to open a database sets the lock file up, and then shares its lock. Returns whether that request
 * must wait, because the page has not reached home yet.
 */
int lmdb_delays_lock(struct node *node, const struct fuse_lk_in *in, int is_first_attempt);

/* Whether this is a lock file, and the job may be in a transaction that another member's commit has outdated. */
int lmdb_pins_job(struct node *node, uint32_t job);

#endif
