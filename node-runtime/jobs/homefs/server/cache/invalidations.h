/* Sends the frames that update the host's kernel. */
#ifndef HOMEFS_INVALIDATIONS_H
#define HOMEFS_INVALIDATIONS_H

#include "host-cache.h"
#include "names.h"

void invalidate_node(struct node *node, enum extent_of_change extent);

/* Makes the kernel store the node's size, which an invalidation only marks as old. */
void invalidate_size(struct node *node);

/* Displaces the name, if it is recorded. An invalidation also detaches the mounts on it. */
void invalidate_name(struct node *directory, const char *text);

/* Makes the kernel look the name up again before it uses it. Only for a host with FLAG_CAN_EXPIRE. */
void expire_name(struct name *name);

/* Makes the kernel's name of a renamed node follow it. `from` is NULL for a directory. */
void send_follow(const struct node *directory, const char *from, const char *to);

#endif
