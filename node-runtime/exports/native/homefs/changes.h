/* Keeps the host's caches right: decides how long they last, and invalidates what has changed at home. */
#ifndef HOMEFS_CHANGES_H
#define HOMEFS_CHANGES_H

#include "nodes.h"

/* Reads the node's attributes for the host, and updates its rights. Returns -1 with errno. */
int changes_describe(struct node *node, struct fuse_attr *attributes);

/* Returns for how many seconds the host may cache the node's attributes, or its name in `directory`.
   `node` is NULL only for a missing name in a watched directory. */
uint64_t changes_lease(struct node *node, const struct node *directory);

/* The node's rights as a frame carries them. The host counts as caching the node from then on. */
uint8_t changes_grant(struct node *node);

/* Sends the invalidations for all events so far, except for those of the node that the host has just changed itself. */
void changes_read(struct node *own);

void changes_invalidate_name(struct node *directory, const char *text);

/* Invalidates the node if it has changed unnoticed, or with `drops_contents` if the host has any of its contents. */
void changes_check(struct node *node, int drops_contents);
/* Makes the host drop the node's attributes and contents, whether or not they have changed. */
void changes_invalidate(struct node *node);

/* Invalidates those of the node's names that have changed unnoticed. */
void changes_check_names(struct node *node);

/* Notes that the host caches some of the node's contents. */
void changes_note_contents(struct node *node);

/* Decides at an open whether the host keeps the cached contents. */
int changes_keep_contents(struct node *node);

/* Invalidates all that may have changed before now. The host has applied that when an ordered reply has arrived. */
void changes_barrier(void);

/* Closes descriptors, and makes the host forget files, while there are too many. Call it between requests. */
void changes_trim(void);

#endif
