/* Compares paths as text. */
#ifndef HOMEFS_SUBPATHS_H
#define HOMEFS_SUBPATHS_H

/* Returns what follows `directory` in `path` without a leading slash, or NULL if the path is elsewhere. */
const char *below(const char *path, const char *directory);

#endif
