/* Answers the requests for extended attributes that a file is known not to have. */
#ifndef HOMEFS_LOCAL_XATTRS_H
#define HOMEFS_LOCAL_XATTRS_H

#include "../protocol.h"

/* Returns whether it has answered the request. `known` are the rights. */
int local_xattrs_answer(unsigned volume, const struct fuse_in_header *head, uint8_t known);

#endif
