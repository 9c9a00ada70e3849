/*
 * Records what is needed to take a change of a file back. A record is durable before its change begins.
 * `path` is the name by which the job knows the file, and `fd` may be an O_PATH descriptor.
 */
#ifndef PLUMPOS_UNDO_LOG_H
#define PLUMPOS_UNDO_LOG_H

#include "undo-file.h"

/* The bytes that a change may overwrite or cut off. */
struct undo_range {
	uint64_t start, end;
};

/* For a change of the contents, times or mode. `position` is the `offset` of a new UNDO_CHANGED. */
void undo_before_change(struct undo_log *log, int fd, const char *path, struct undo_range range, uint64_t position);
void undo_after_change(struct undo_log *log, int fd);

/* Call it for each directory of a name, ahead of the next three. */
void undo_before_name(struct undo_log *log, int directory, const char *path);

/* For a hard link, `source` is the file and `other` its present name. Otherwise they are -1 and NULL. */
void undo_before_add(struct undo_log *log, const char *path, int source, const char *other);
/* `other` is a name that the file keeps, or NULL if none is known. */
void undo_before_remove(struct undo_log *log, int fd, const char *path, const char *other);
/* It may follow the undo_before_remove of the file that it replaces. */
void undo_before_move(struct undo_log *log, int fd, const char *from, const char *to);
/* Call it after each of these three. `name` in `directory` is the one that was added, removed or moved to. */
void undo_after_name(struct undo_log *log, int is_done, int directory, const char *name);

/* Adds a record that makes a resume refuse. */
void undo_forbid(struct undo_log *log, enum undo_kind kind, const char *path);

/* The same for a file that somebody else is changing too. */
void undo_note_shared(struct undo_log *log, int fd, const char *path);

#endif
