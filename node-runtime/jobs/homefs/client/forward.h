/* Decides which of the kernel's requests go home, and takes the server's frames. */
#ifndef HOMEFS_FORWARD_H
#define HOMEFS_FORWARD_H

#include "../wire.h"

/* False while so much is under way that further requests must wait in the kernel. */
int forward_has_room(void);

/* True while forward_request must not be called at all. */
int forward_is_paused(void);

void forward_request(unsigned volume, struct fuse_in_header *head);

/* Passes on what has waited for one of the client's own steps. Returns the milliseconds until the next call, or -1. */
long forward_send_postponed(void);

/* Call it when the descriptor of block_reads_start is readable. */
void forward_collect_blocks(void);

/* The server is not trusted. An invalid frame ends the client. */
frame_handler forward_receive;

#endif
