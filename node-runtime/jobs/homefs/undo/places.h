/* Opens the paths of an undo log within the user's present list, and follows no link on the way. */
#ifndef HOMEFS_UNDO_PLACES_H
#define HOMEFS_UNDO_PLACES_H

#include "native/undo/undo-format.h"

struct place {
	/* O_PATH descriptors. `file` is -1 if the name is free. */
	int directory, file;
	const char *name;
};

/* Returns an allocated path. `rest` may be empty. */
char *joined_path(const char *directory, const char *rest);

/* Returns the allocated path at home, or NULL if the user's list keeps jobs from changing the file. */
char *place_path(const char *path, int is_output);

/* Returns -1 with errno if the directory cannot be opened. The place must be closed in any case. */
int place_open(const char *path, int is_output, struct place *place);
void place_close(struct place *place);

/* Returns -1 unless the file exists. */
int place_state(const char *path, int is_output, struct undo_state *state);

static inline int is_same_file(const struct undo_state *one, const struct undo_state *other)
{
	return one->inode == other->inode && one->birth == other->birth;
}

#endif
