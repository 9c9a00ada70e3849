/* Applies the server's frames to the host's kernel, in order for each file and independently for different files. */
#ifndef HOMEFS_LANES_H
#define HOMEFS_LANES_H

#include "../protocol.h"

/* Call it in the directory of the mounts. */
void lanes_start(void);

void lanes_deliver(const struct frame *frame, const void *payload);

/* Whether frames for the node's attributes or contents are still to be applied. */
int lanes_is_busy(uint32_t slot);

/* Gives the serial number up to which all frames are applied. Returns whether any is not. */
int lanes_progress(uint32_t *applied);

/* Repeats the invalidations that are due. Returns the milliseconds until the next call, or -1. */
long lanes_retry(void);

#endif
