/* Fails a job whose FIFO has its other end on another member. See docs/internals/unreached.md. */
#ifndef HOMEFS_FIFOS_H
#define HOMEFS_FIFOS_H

#include "../request.h"

/* Call it before the reply to a lookup that has found a FIFO. It asks the client whether the task is opening it. */
void fifos_note_lookup(const struct request *request);

/* Takes the client's FRAME_FIFO. */
void fifos_note_open(struct node *node, const struct fuse_in_header *lookup);

/* Whether another job on this host has opened one of the job's FIFOs. A migration would part the two. */
int fifos_are_shared(uint32_t job);

#endif
