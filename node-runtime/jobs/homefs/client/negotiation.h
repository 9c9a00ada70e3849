/* Chooses the features of FUSE that a volume uses. */
#ifndef HOMEFS_NEGOTIATION_H
#define HOMEFS_NEGOTIATION_H

#include "../protocol.h"

/* Answers a FUSE_INIT. Returns the frame flags that tell the server what this kernel supports. */
uint8_t negotiate(unsigned volume, const struct fuse_in_header *head);

#endif
