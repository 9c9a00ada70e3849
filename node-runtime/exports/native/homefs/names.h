/* The names that the host's kernel may have cached, so that the server can tell which of them a change has outdated. */
#ifndef HOMEFS_NAMES_H
#define HOMEFS_NAMES_H

#include "nodes.h"

struct name {
	struct node *parent;
	/* NULL for a name that the host knows to be missing. */
	struct node *node;
	long long looked_up_at;
	struct list by_text, by_parent, by_node;
	char text[];
};

struct name *name_find(const struct node *parent, const char *text);

/* Records what the name stands for. Returns NULL if there are too many names, and the host must then not cache it. */
struct name *name_set(struct node *parent, const char *text, struct node *node);

void name_drop(struct name *name);

/* Drops the node's names and the names in it. */
void names_drop_all(struct node *node);

/* The node's newest name, or NULL. */
struct name *node_name(const struct node *node);

#endif
