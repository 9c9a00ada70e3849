/* Lists the directories that the host has open. */
#ifndef HOMEFS_DIRECTORIES_H
#define HOMEFS_DIRECTORIES_H

#include "request.h"

operation directories_list;

/* Appends an entry to a reply of `used` bytes. Returns its size, or 0 if it does not fit. */
size_t directories_put(const struct fuse_read_in *in, char *out, size_t used, const char *name,
                       struct fuse_dirent head);

#endif
