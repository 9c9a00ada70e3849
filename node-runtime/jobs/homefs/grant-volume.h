/* Keeps a confined server from changing any file outside of its rules. Landlock would allow chmod and utime there. */
#ifndef HOMEFS_GRANT_VOLUME_H
#define HOMEFS_GRANT_VOLUME_H

#include "process.h"

/*
 * Returns a detached, read-only copy of the mount `top`, on which the writable directories are mounted. `path` is
 * where home has that mount. It needs root.
 */
int grant_volume(int top, const char *path, const struct account *account);

#endif
