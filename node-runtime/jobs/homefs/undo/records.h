/* Reads undo logs, and decides which of their last changes have outlasted a power cut. */
#ifndef HOMEFS_UNDO_RECORDS_H
#define HOMEFS_UNDO_RECORDS_H

#include "native/undo/undo-format.h"

struct log_entry {
	/* It lies in a mapping of the log. A change of its result is stored by records_store. */
	struct undo_record *record;
	struct undo_result result;
	const char *path, *data;
	/* The others are for plan.c: the file, the names that the change uses, and a name that the file has kept. */
	struct planned_file *file;
	struct planned_name *names[2];
	const char *other;
	int has_conflict;
};

/* All records but the leases, oldest first. */
extern struct log_entry *entries;
extern size_t entry_count;

/* When the last undo among the logs has ended, or 0. It has checked all changes before it, and made the others. */
extern uint64_t last_undo_at;

/* The logs must be given in their order. Returns -1 if one is missing, has been given up or is damaged. */
int records_load(int directory, char **names);

/* Whether a file with this ctime may have been left so by a writer that was interrupted. `last` is the logged one. */
int records_explain(uint64_t changed, uint64_t first, uint64_t last);

/* Makes the entries' results durable, so that a later reader does not depend on the state of the files. */
void records_store(void);

#endif
