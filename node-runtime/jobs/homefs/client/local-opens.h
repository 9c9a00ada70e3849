/* Counts the opens that the client has answered by itself, and tells the server when a recalled node has none left. */
#ifndef HOMEFS_LOCAL_OPENS_H
#define HOMEFS_LOCAL_OPENS_H

#include "../protocol.h"

void local_opens_add(uint64_t slot);
void local_opens_remove(unsigned volume, uint64_t slot);

/* Handles a FRAME_RECALL. */
void local_opens_recall(const struct frame *frame);

#endif
