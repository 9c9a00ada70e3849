/* The names that the kernel has looked up. */
#ifndef MFS_NODES_H
#define MFS_NODES_H

#include <limits.h>

#include "jobs/homefs/protocol.h"
#include "native/share-calls.h"

/* The kinds from NODE_MEMBER on are forwarded to a member. */
enum node_kind { NODE_TOP, NODE_LINK, NODE_SELECT, NODE_MEMBER, NODE_REMOTE };

struct node {
	struct node *parent, *next;
	char *name;
	enum node_kind kind;
	int is_detached;     /* the name was removed, or now means another file */
	uint64_t references; /* of the kernel, of children, of handles and of calls */
	uint64_t generation;
	struct fuse_attr attributes; /* as of the last lookup */
	struct handle *handles;
};

/* Returns NULL for 0. */
struct node *node_at(uint64_t id);
uint64_t node_id(const struct node *node);

struct node *node_find(const struct node *parent, const char *name);

/* Returns the node of this name, which is a new one if the file is another one now. Returns NULL without memory. */
struct node *node_enter(struct node *parent, const char *name, enum node_kind kind, const struct fuse_attr *attributes);

/* These accept NULL. */
struct node *node_hold(struct node *node);
void node_release(struct node *node, uint64_t count);
void node_detach(struct node *node);

void node_move(struct node *node, struct node *parent, const char *name);

/* Returns the nearest node of this kind, beginning with the node itself, or NULL. */
struct node *node_above(struct node *node, enum node_kind kind);

/* Writes the path of the node, or of `name` in it, on its member. Returns 0 or an errno, also for a name that is gone. */
int node_path(const struct node *node, const char *name, char path[PATH_MAX]);

#endif
