/* Lets the host's kernel follow a rename at home, so that working directories and open files keep their paths. */
#ifndef HOMEFS_FOLLOW_H
#define HOMEFS_FOLLOW_H

#include "names.h"

/* Call it before the name is invalidated. */
void follow_node(const struct name *name);

/* Call it after the invalidation of a name that is now a directory, which the kernel may have looked up already. */
void follow_name(const struct name *name);

/* Does nothing unless the node is a directory that has lost its name and still exists. */
void follow_lost(struct node *node);

#endif
