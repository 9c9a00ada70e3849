/* Changes a part of a baseline of which only the hash is left, by fetching the page from home first. */
#ifndef HOMEFS_BASELINE_FETCHES_H
#define HOMEFS_BASELINE_FETCHES_H

#include "baselines.h"

/* Sends one of the client's own requests home. */
typedef void request_sender(unsigned volume, struct fuse_in_header *head);

/*
 * Does what baseline_update does, now or when the page has arrived. Call it before the request that changes the page
 * is sent. With a length of 0 it only restores the copy.
 */
void baseline_fetches_update(struct tracked_file *file, uint64_t offset, const uint8_t *bytes, size_t length,
                             request_sender *send);

/* Whether a baseline in this range still waits for an update. */
int baseline_fetches_overlap(uint64_t slot, uint64_t offset, uint64_t length);

/* Returns whether the reply was for a fetch. `length` is that of its data. */
int baseline_fetches_take(const struct fuse_out_header *head, size_t length);

#endif
