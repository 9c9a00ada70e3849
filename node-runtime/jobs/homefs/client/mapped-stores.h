/* Sends a job's mapped stores home before it creates, renames, links or removes a file, or releases a lock. */
#ifndef HOMEFS_MAPPED_STORES_H
#define HOMEFS_MAPPED_STORES_H

#include "baseline-fetches.h"

/* Returns whether it has kept the request, which mapped_stores_run then sends. `known` has the node's rights. */
int mapped_stores_postpone(unsigned volume, const struct fuse_in_header *head, uint8_t known);

void mapped_stores_note_writeback(const struct tracked_file *file, uint32_t bytes);

/* Answers the requests of a flush and the interrupts of kept requests, and returns 0 for any other. */
int mapped_stores_answer(unsigned volume, const struct fuse_in_header *head);

/* Sends the requests whose stores are on their way. Returns the milliseconds until the next call, or -1. */
long mapped_stores_run(request_sender *send);

#endif
