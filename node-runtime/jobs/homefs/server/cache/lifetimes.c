/* Creates one node for each file, counts its uses, and frees it with all that other modules keep for it. */
#include "lifetimes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../../process.h"
#include "../confined/grant-paths.h"
#include "host-cache.h"
#include "names.h"
#include "watches.h"

enum { BUCKETS = 1 << 14 };

static struct list by_identity[BUCKETS];

static struct node *create(uint32_t slot, unsigned volume, int fd, const struct file_state *state)
{
	struct node *node = node_allocate(slot, volume, fd, state);
	cache_create(node);
	return node;
}

void nodes_add_root(unsigned volume, int fd)
{
	struct file_state state;
	if (file_state_at(fd, "", &state) < 0)
		die("cannot read the attributes of volume %u: %s", volume, strerror(errno));
	create(volume + 1, volume, fd, &state);
}

static struct node *find(struct list *bucket, unsigned volume, const struct file_state *state)
{
	LIST_EACH (link, bucket) {
		struct node *node = LIST_ITEM(link, struct node, by_identity);
		if (node->volume == volume && node_matches(node, state))
			return node;
	}
	return NULL;
}

struct node *node_adopt(struct node *parent, int fd)
{
	struct file_state state;
	int error = file_state_at(fd, "", &state) < 0 ? errno : nodes_are_full() ? ENFILE : 0;
	if (error != 0) {
		close(fd);
		errno = error;
		return NULL;
	}
	struct list *bucket = &by_identity[(state.identity.inode + 31 * state.identity.device) % BUCKETS];
	struct node *node = find(bucket, parent->volume, &state);
	if (node == NULL) {
		node = create(nodes_take_slot(), parent->volume, fd, &state);
		list_add(bucket, &node->by_identity);
	} else if (node->fd < 0) {
		node->fd = fd;
	} else {
		/* One node serves all hard links of a file. */
		if (has_wider_grant(node, fd, state.attributes.nlink))
			dup2(fd, node->fd);
		close(fd);
	}
	node->lookups++;
	return node;
}

void node_detach(struct node *node)
{
	list_remove(&node->by_identity);
}

void node_forget(struct node *node, uint64_t lookups)
{
	node->lookups -= lookups < node->lookups ? lookups : node->lookups;
	if (node->lookups > 0 || node->handle_count > 0 || node->is_recalled || node->slot <= MAX_VOLUMES ||
	    names_keep_directory(node))
		return;
	names_drop_all(node);
	list_remove(&node->by_identity);
	list_remove(&node->by_lease);
	list_remove(&node->by_recheck);
	watches_remove(node);
	cache_free(node);
	free(node->program);
	node_free(node);
}

void node_hold(struct node *node)
{
	node->handle_count++;
	node_touch(node);
}

void node_release(struct node *node)
{
	node->handle_count--;
	node_touch(node);
	node_forget(node, 0);
}

void nodes_drop_settled_names(uint32_t serial)
{
	for (struct name *name; (name = names_next_settled(serial)) != NULL;) {
		struct node *parent = name->parent;
		name_drop(name);
		node_forget(parent, 0);
	}
}
