/* Translates ids and inode numbers between this machine and a caller of /mfs. */
#ifndef HOMEFS_SHARE_VIEW_H
#define HOMEFS_SHARE_VIEW_H

#include "../server/cache/nodes.h"
#include "native/share-calls.h"

/* `uid` and `gid` are what the caller calls herself. `is_local` means that her ids are those of this machine. */
void view_start(uint32_t uid, uint32_t gid, int is_local, const char *member);

/* The inode number that callers see. It differs between members and disks, or cp would take two files for one. */
uint64_t view_inode(uint64_t device, uint64_t inode);

/* These write the attributes, and return their size or a negative errno. */
int view_node(const struct node *node, struct fuse_attr *attributes);
int view_above_shares(const char *path, struct fuse_attr *attributes);

/* Turns a change into this machine's ids. Returns 0, or -EPERM if it would give the file away. */
int view_translate_change(const struct node *node, struct fuse_setattr_in *change);

#endif
