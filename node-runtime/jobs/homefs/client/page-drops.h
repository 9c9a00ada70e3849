/* Makes the host's kernel drop pages of a tracked file, in the background through the file's invalidation queue. */
#ifndef HOMEFS_PAGE_DROPS_H
#define HOMEFS_PAGE_DROPS_H

#include "baselines.h"

void page_drops_add(const struct tracked_file *file, uint64_t offset, uint32_t length);

/* Keeps the queue busy until the client has got every writeback of the dropped pages. */
void page_drops_await_writeback(const struct tracked_file *file);

/*
 * Drops the pages that were written back since the last call. After an msync another member may change them, and a
 * later store of the old value would not differ from the old baseline.
 */
void page_drops_add_flushed(struct tracked_file *file);

#endif
