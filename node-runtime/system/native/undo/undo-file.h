/* Finds a job's undo log, and appends records to it. undo-log.h decides which. */
#ifndef PLUMPOS_UNDO_FILE_H
#define PLUMPOS_UNDO_FILE_H

#include "undo-format.h"

enum { UNDO_NAME_BYTES = 40 };

struct undo_log {
	struct undo_log *next;
	int directory, fd;
	/* The link that leads to it, and its own name. */
	char link[UNDO_NAME_BYTES], name[UNDO_NAME_BYTES];
	/* An undo's own log has no limit, and is never emptied. */
	int is_of_undo;
	/* The caller sets it for the records that follow. */
	uint32_t is_output;
	/* The errno for which it takes no more records. */
	int error;
	uint64_t length, durable_length, record_count, lease_at;
	/* When the lease ends on the monotonic clock, or 0. */
	long long lease_ends_at;
	/* For undo-log.c: a tree of what is logged already, and the records of the change that is under way. */
	void *known;
	uint64_t pending[2];
	int is_creating, syncs_name;
};

/* Returns the log to which the link in the directory leads, or NULL if there is none or it has been given up. */
struct undo_log *undo_file_find(int directory, const char *link);

/* Returns the record's position, or 0 if the log has been given up. `path` and `data` may be NULL. */
uint64_t undo_file_add(struct undo_log *log, struct undo_record record, const char *path, const void *data);

void undo_file_update(struct undo_log *log, uint64_t at, const struct undo_result *result);

/* Gives the log up unless it has room for so many bytes. */
int undo_file_has_room(struct undo_log *log, uint64_t bytes);

/* Call it right before a change. With `must_sync`, all records so far are durable afterwards. */
void undo_file_begin_change(struct undo_log *log, int must_sync);

/* Ends the lease, which tells a reader that the log has all changes. */
void undo_file_settle(struct undo_log *log);

/* Settles and closes the logs for which that is due. Returns the milliseconds until the next call, or -1. */
long undo_files_run_due(void);

#endif
