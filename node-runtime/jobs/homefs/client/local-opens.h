/* Answers the opens of system files, and tells the server when a recalled node has none left. */
#ifndef HOMEFS_LOCAL_OPENS_H
#define HOMEFS_LOCAL_OPENS_H

#include "../protocol.h"

/* Returns whether the open is of a system file or for a guard, and has answered it then. `known` are the rights. */
int local_opens_answer(unsigned volume, const struct fuse_in_header *head, uint8_t known);

void local_opens_remove(unsigned volume, uint64_t slot);

/* Handles a FRAME_RECALL. */
void local_opens_recall(const struct frame *frame);

#endif
