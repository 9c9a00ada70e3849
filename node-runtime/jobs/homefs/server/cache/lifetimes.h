/* A node lives from its first lookup until the host has forgotten it and the server no longer uses it. */
#ifndef HOMEFS_LIFETIMES_H
#define HOMEFS_LIFETIMES_H

#include "nodes.h"

void nodes_add_root(unsigned volume, int fd);

/* Takes over an O_PATH descriptor of a file in `parent`, and counts a lookup of it. Returns NULL with errno. */
struct node *node_adopt(struct node *parent, int fd);

/* Makes the next lookup of its file give a new node. */
void node_detach(struct node *node);

void node_forget(struct node *node, uint64_t lookups);

/* Keeps the node and its descriptor until node_release, which may free it. */
void node_hold(struct node *node);
void node_release(struct node *node);

/* Drops the displaced names by which no task on the host can reach a node any longer. This may free nodes. */
void nodes_drop_settled_names(uint32_t serial);

#endif
