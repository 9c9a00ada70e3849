/* Resolves a caller's paths inside the shared directories. Functions return a negative errno when they fail. */
#ifndef HOMEFS_SHARES_H
#define HOMEFS_SHARES_H

#include <stddef.h>

struct share {
	const char *path;   /* as callers see it */
	const char *source; /* on this machine */
	int is_writable;
};

/* Takes `ro|rw PATH SOURCE` for each share. */
void shares_init(char **args);

/* Returns the share with this index, or NULL after the last one. */
const struct share *share_at(size_t index);

/* Returns the innermost share that contains the path, or NULL. */
const struct share *share_of(const char *path);

/* Whether a share is at the path or below it. */
int contains_share(const char *path);

/* Whether the path is one of the read-only directories that only lead to the shares. */
int is_above_shares(const char *path);

/* Opens the file with O_PATH. It follows no symbolic link and enters no other mount. */
int open_shared(const char *path);

/* Opens the directory that contains a path inside a share. */
int open_directory_of(const char *path);

/* Opens the directory in which the path is to be created or removed, and points `name` at the last component. */
int open_parent(const char *path, const char **name);

#endif
