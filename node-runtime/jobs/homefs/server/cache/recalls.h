/* Keeps the descriptor of a system file for as long as the host may have that file open. */
#ifndef HOMEFS_RECALLS_H
#define HOMEFS_RECALLS_H

#include "nodes.h"

/* Closes descriptors, and makes the host forget files, while there are too many. Call it between requests. */
void recalls_trim(int is_resting);

/* Handles a FRAME_UNUSED. This may free the node. */
void recalls_finish(struct node *node);

/* Makes the next open of the node come home. The server does not wait for the end of earlier ones. */
void recalls_withdraw(struct node *node);

#endif
