/* Compares paths as text. */
#ifndef HOMEFS_SUBPATHS_H
#define HOMEFS_SUBPATHS_H

/* Returns what follows `directory` in `path` without a leading slash, or NULL if the path is elsewhere. */
const char *below(const char *path, const char *directory);

/* Whether the file is in one of the user's caches, which are neither logged nor undone. */
int is_cache_path(const char *path);

#endif
