/* A hash table of the nodes by parent and name. A node's address is its FUSE id. */
#define _GNU_SOURCE
#include "nodes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { BUCKETS = 16384 };

static struct node root = {
	.kind = NODE_TOP,
	.name = "",
	.references = UINT64_MAX / 2,
	.attributes = { .ino = FUSE_ROOT_ID, .mode = S_IFDIR | 0555, .nlink = 1 },
};
static struct node *buckets[BUCKETS];
static uint64_t last_generation;

struct node *node_at(uint64_t id)
{
	return id == FUSE_ROOT_ID ? &root : (struct node *)(uintptr_t)id;
}

uint64_t node_id(const struct node *node)
{
	return node == &root ? FUSE_ROOT_ID : (uintptr_t)node;
}

static struct node **bucket_of(const struct node *parent, const char *name)
{
	return &buckets[(hash_text((uintptr_t)parent >> 4, name) >> 8) % BUCKETS];
}

struct node *node_find(const struct node *parent, const char *name)
{
	struct node *node = *bucket_of(parent, name);
	while (node != NULL && (node->parent != parent || strcmp(node->name, name) != 0))
		node = node->next;
	return node;
}

void node_detach(struct node *node)
{
	if (node == NULL || node->is_detached)
		return;
	struct node **link = bucket_of(node->parent, node->name);
	while (*link != node)
		link = &(*link)->next;
	*link = node->next;
	node->is_detached = 1;
}

/* Takes over `name`. */
static void attach(struct node *node, struct node *parent, char *name)
{
	struct node **bucket = bucket_of(parent, name);
	node->parent = node_hold(parent);
	node->name = name;
	node->is_detached = 0;
	node->next = *bucket;
	*bucket = node;
}

struct node *node_enter(struct node *parent, const char *name, enum node_kind kind, const struct fuse_attr *attributes)
{
	struct node *node = node_find(parent, name);
	int is_same = node != NULL && node->kind == kind && node->attributes.ino == attributes->ino &&
	              ((node->attributes.mode ^ attributes->mode) & S_IFMT) == 0;
	if (!is_same) {
		node_detach(node);
		char *copy = strdup(name);
		node = copy == NULL ? NULL : calloc(1, sizeof *node);
		if (node == NULL) {
			free(copy);
			return NULL;
		}
		node->kind = kind;
		node->generation = ++last_generation;
		attach(node, parent, copy);
	}
	node->attributes = *attributes;
	return node;
}

struct node *node_hold(struct node *node)
{
	if (node != NULL)
		node->references++;
	return node;
}

void node_release(struct node *node, uint64_t count)
{
	while (node != NULL && (node->references -= count) == 0) {
		struct node *parent = node->parent;
		node_detach(node);
		free(node->name);
		free(node);
		node = parent;
		count = 1;
	}
}

void node_move(struct node *node, struct node *parent, const char *name)
{
	node_detach(node);
	node_detach(node_find(parent, name));
	char *copy = node == NULL ? NULL : strdup(name);
	if (copy == NULL)
		return;
	struct node *before = node->parent;
	free(node->name);
	attach(node, parent, copy);
	node_release(before, 1);
}

struct node *node_above(struct node *node, enum node_kind kind)
{
	while (node != NULL && node->kind != kind)
		node = node->parent;
	return node;
}

static int prepend(char **start, const char *path, const char *name)
{
	size_t length = strlen(name);
	if ((size_t)(*start - path) <= length)
		return -1;
	*start -= length + 1;
	**start = '/';
	memcpy(*start + 1, name, length);
	return 0;
}

int node_path(const struct node *node, const char *name, char path[PATH_MAX])
{
	char *start = path + PATH_MAX - 1;
	*start = 0;
	if (name != NULL && prepend(&start, path, name) < 0)
		return ENAMETOOLONG;
	for (; node->kind == NODE_REMOTE; node = node->parent) {
		if (node->is_detached)
			return ENOENT;
		if (prepend(&start, path, node->name) < 0)
			return ENAMETOOLONG;
	}
	if (*start == 0)
		*--start = '/';
	memmove(path, start, strlen(start) + 1);
	return 0;
}
