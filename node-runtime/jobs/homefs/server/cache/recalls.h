/* Keeps the descriptor of a system file for as long as the host may have that file open. */
#ifndef HOMEFS_RECALLS_H
#define HOMEFS_RECALLS_H

#include "nodes.h"

/* Closes the node's descriptor. If the host may have opened the node by itself, that waits for its FRAME_UNUSED. */
void recalls_close(struct node *node);

/* Handles a FRAME_UNUSED. This may free the node. */
void recalls_finish(struct node *node);

#endif
