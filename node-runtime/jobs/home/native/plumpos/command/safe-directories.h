/*
 * The user's list of directories in which anybody's plumpos.config.json is obeyed, like git's safe.directory.
 * common/cli/safe-directories.ts does the same.
 */
#ifndef PLUMPOS_SAFE_DIRECTORIES_H
#define PLUMPOS_SAFE_DIRECTORIES_H

#include <stddef.h>

/* Whether the user has declared the directory safe. If not, `advice` says how to do that. */
int is_safe_directory(const char *directory, char *advice, size_t capacity);

#endif
