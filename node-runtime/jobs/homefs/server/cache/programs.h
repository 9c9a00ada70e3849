/* Keeps a running program as it is when its file is overwritten at home. */
#ifndef HOMEFS_PROGRAMS_H
#define HOMEFS_PROGRAMS_H

#include "nodes.h"

/* Call it before the host reads a file. It notes whether that is a program. */
void programs_note(struct node *node, int fd);

/* Call it when the host opens the file for writing, which its kernel refuses while the program runs there. */
void programs_forget(struct node *node);

/* The events for a change of the file's times, and of its contents. */
void programs_touch(struct node *node);
void programs_overwrite(struct node *node);

/* Retires the program if these attributes show a change. If it is retired, replaces them by its old ones and returns 1.
 */
int programs_check(struct node *node, struct fuse_attr *attributes);

/* A retired node has no name, gets no invalidation and cannot be read any further. */
int programs_is_retired(const struct node *node);

#endif
