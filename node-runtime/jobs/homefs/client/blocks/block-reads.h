/* Turns each FRAME_BLOCK into the reply to its read, with the part that another host has. */
#ifndef HOMEFS_BLOCK_READS_H
#define HOMEFS_BLOCK_READS_H

#include "../baseline-fetches.h"

/* Returns a descriptor that is readable when block_reads_collect has work, or -1 on a 32-bit host. */
int block_reads_start(void);

/* These take a FRAME_REST or a FRAME_WAKE, and a FRAME_BLOCK. */
void block_reads_set_role(const struct frame *frame, const void *payload);
void block_reads_receive(const struct frame *frame, const void *payload);

/* Answers the reads whose parts have arrived, and asks home again for the others. */
void block_reads_collect(request_sender *send);

/* The memory of the reads that wait for other hosts. */
size_t block_reads_bytes(void);

#endif
