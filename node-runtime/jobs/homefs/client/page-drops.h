/* Makes the host's kernel drop pages of a file, in the background through the file's invalidation queue. */
#ifndef HOMEFS_PAGE_DROPS_H
#define HOMEFS_PAGE_DROPS_H

#include "baselines.h"

void page_drops_add(const struct tracked_file *file, uint64_t offset, uint32_t length);

/*
 * A direct write, such as an append, bypasses the cache. Its pages must be gone before the file grows, or a reader gets
 * zeros, and most kernels do not ensure that. With `answers`, this acknowledges the write after the drop.
 */
void page_drops_add_direct_write(unsigned volume, const struct fuse_in_header *head, int answers);

/* Keeps the queue busy until the client has got every writeback of the dropped pages. */
void page_drops_await_writeback(const struct tracked_file *file);

/*
 * Drops the pages that were written back since the last call. After an msync another member may change them, and a
 * later store of the old value would not differ from the old baseline.
 */
void page_drops_add_flushed(struct tracked_file *file);

#endif
