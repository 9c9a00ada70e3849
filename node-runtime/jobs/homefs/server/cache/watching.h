/* Decides which nodes have a watch. */
#ifndef HOMEFS_WATCHING_H
#define HOMEFS_WATCHING_H

#include "nodes.h"

/* Call it before each request. The watches that one request uses do not displace each other. */
void watching_begin_request(void);

/* Watches the node and the directories above it, if necessary in place of the least recently used ones. */
void watching_use(struct node *node);

#endif
