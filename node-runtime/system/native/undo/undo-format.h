/* The records of an undo log. See docs/internals/undo.md. */
#ifndef PLUMPOS_UNDO_FORMAT_H
#define PLUMPOS_UNDO_FORMAT_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

/* The times are in nanoseconds. `birth` is 0 if the file system does not record it. */
struct undo_state {
	uint64_t inode, birth, size, modified, changed;
	uint32_t mode, links, gid, unused;
};

enum undo_kind {
	/* A writer is at work from `after.modified` until `after.changed`, or has settled if that is 0. `after.size`
	   bytes of the log are durable. `offset` identifies the boot, and is 0 for an undo. */
	UNDO_LEASE = 1,
	/* A file was `before`, and the writer has left it `after`. */
	UNDO_CHANGED,
	/* The data are the file's earlier bytes at `offset`. */
	UNDO_BYTES,
	/* The data are a link's target, or another name of the same file. */
	UNDO_ADDED,
	UNDO_REMOVED,
	/* The data are the old path. */
	UNDO_MOVED,
	/* A directory was `before` when the writer began to change its names. The path is the first of these. */
	UNDO_ENTERED,
	/* Somebody else has changed the file between two changes of the writer. */
	UNDO_SHARED,
	UNDO_IMPOSSIBLE,
	/* The job has ended with status 0. */
	UNDO_FINISHED,
};

enum undo_outcome { UNDO_PENDING, UNDO_DONE, UNDO_FAILED };

/* What the writer updates in place. */
struct undo_result {
	struct undo_state after;
	uint64_t outcome;
};

/* A path with its NUL follows, then the data, and then zeros up to a multiple of 8 bytes. */
struct undo_record {
	struct undo_result result;
	/* It covers everything that follows. */
	uint64_t check;
	uint32_t kind;
	/* The file is a deputy's stdout. In the deputy's own UNDO_CHANGED, `offset` is the position in that output
	 * plus 1. */
	uint32_t is_output;
	uint32_t path_bytes, data_bytes;
	uint64_t offset;
	struct undo_state before;
};

/* A log begins with UNDO_MAGIC. One that is empty has been given up. */
enum { UNDO_HEADER_BYTES = 8, UNDO_CHUNK_BYTES = 64 * 1024, UNDO_LEASE_MS = 2000 };

static inline uint64_t undo_record_bytes(const struct undo_record *record)
{
	return (sizeof *record + (uint64_t)record->path_bytes + record->data_bytes + 7) / 8 * 8;
}

static inline int undo_states_agree(const struct undo_state *one, const struct undo_state *other)
{
	return one->size == other->size && one->modified == other->modified && one->mode == other->mode;
}

/* The record is followed by its path and data. */
uint64_t undo_check_of(const struct undo_record *record);

/* Returns the time in nanoseconds. Files get theirs from CLOCK_REALTIME_COARSE, or a slightly later one. */
uint64_t undo_time_on(clockid_t clock);

/* Follows no link. An empty name stands for `directory` itself. Returns -1 with errno. */
int undo_state_at(int directory, const char *name, struct undo_state *state);

/* Whether the file, which may be an O_PATH descriptor, is as it was left, apart from a deputy's messages at its end. */
int undo_is_as_left(int fd, const struct undo_state *left, const struct undo_state *now);

/* Opens the file of any descriptor again. */
int undo_reopen(int fd, int access);

/* Never returns 0. */
uint64_t undo_boot(void);

#endif
