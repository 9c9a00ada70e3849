/* Turns the kernel's writeback of whole pages into a request with only the bytes that a mapping has changed. */
#ifndef HOMEFS_WRITEBACK_H
#define HOMEFS_WRITEBACK_H

#include "baselines.h"

static inline int is_writeback(const struct fuse_in_header *head)
{
	return head->opcode == FUSE_WRITE &&
	       (((const struct fuse_write_in *)(head + 1))->write_flags & FUSE_WRITE_CACHE);
}

/* Returns an OPCODE_MERGE request, which the caller frees. The pages become their own baselines. */
struct fuse_in_header *writeback_encode(struct tracked_file *file, const struct fuse_in_header *head);

#endif
