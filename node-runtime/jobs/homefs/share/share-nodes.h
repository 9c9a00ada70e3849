/* Holds the nodes that the paths of /mfs calls lead to. */
#ifndef HOMEFS_SHARE_NODES_H
#define HOMEFS_SHARE_NODES_H

#include "../server/cache/nodes.h"

/* Takes over an O_PATH descriptor or a negative errno, and holds its node during this call. Returns NULL with errno. */
struct node *share_node_of(int fd);

/* Like share_node_of for a node whose lookup is already counted. */
struct node *share_node_hold(struct node *node);

/* The node at the path. Unless `inode` is 0, it is the one with that number, even if it has just lost the name. */
struct node *share_node_at(const char *path, uint64_t inode);

/* Keeps a file that was looked up, so that the open which follows works even if someone replaces it in between. */
void share_node_keep(struct node *node, const char *path);

/* Releases what the last call held, and the files that were kept long enough. Returns the time for poll(2). */
int share_nodes_release(void);

#endif
