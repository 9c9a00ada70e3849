/* Follows the records from the first to the last, to find out whether they can be taken back. It changes no file. */
#ifndef HOMEFS_UNDO_PLAN_H
#define HOMEFS_UNDO_PLAN_H

#include "records.h"

struct planned_file {
	/* Its state before its first record. */
	struct undo_state first;
	const struct log_entry *first_entry;
	/* When a directory was first moved, or 0. */
	uint64_t moved_at;
	/* The last entry that has its state, or NULL, and the highest ctime in any entry. */
	struct log_entry *last;
	uint64_t changed;
	struct planned_name *names;
	/* `is_skipped`: it is gone, and nothing of it has to be restored. */
	int is_new, is_removed, is_skipped, is_output;
};

/* Why the records cannot be taken back. `kind` is NULL if they can. */
extern struct refusal {
	const char *kind, *path;
} refusal;

/* Keeps the first refusal. */
void plan_refuse(const char *kind, const char *path);

void plan_make(void);

/* Returns NULL unless a record is about the file. */
const struct planned_file *plan_file(const struct undo_state *identity);

/* Returns the allocated path at home that a path has got by the moves of its directories in these entries. */
char *plan_moved_path(const char *path, const struct log_entry *start, const struct log_entry *end);

/* The space that an undo needs to keep what it removes. */
uint64_t plan_kept_bytes(void);

#endif
