/* The files that the host's kernel knows. */
#define _GNU_SOURCE
#include "nodes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../process.h"

enum { MAX_DEPTH = 2048 };

int host_caches;
struct node *nodes[MAX_NODES];
unsigned node_count, max_descriptors;

/* The open nodes that can be found again, indexed by `is_precious`. */
static struct {
	struct list list;
	unsigned count, max;
} closable[2];
static uint32_t free_slots[MAX_NODES], free_count, next_slot = MAX_VOLUMES + 1;

void nodes_start(int caches)
{
	struct rlimit limit;
	getrlimit(RLIMIT_NOFILE, &limit);
	max_descriptors = limit.rlim_cur < 65536 ? (unsigned)limit.rlim_cur : 65536;
	closable[0].max = max_descriptors / 64;
	/* A Python job with scikit-learn and matplotlib uses 4,400 files in turn. One too many recalls most of them. */
	closable[1].max = max_descriptors / 8 * 3;
	host_caches = caches;
}

int nodes_are_full(void)
{
	return free_count == 0 && next_slot == MAX_NODES;
}

uint32_t nodes_take_slot(void)
{
	return free_count > 0 ? free_slots[--free_count] : next_slot++;
}

struct node *node_allocate(uint32_t slot, unsigned volume, int fd, const struct file_state *state)
{
	static uint64_t generation;
	struct node *node = nodes[slot] = allocate(sizeof *node);
	*node = (struct node){ .slot = slot, .volume = (uint8_t)volume, .fd = fd, .watch = -1 };
	node->identity = state->identity;
	node->generation = ++generation;
	node->is_precious = S_ISDIR(state->identity.type);
	node_count++;
	return node;
}

struct node *nodes_after(uint32_t slot)
{
	while (++slot < next_slot)
		if (nodes[slot] != NULL)
			return nodes[slot];
	return NULL;
}

struct node *node_at(unsigned volume, uint64_t id)
{
	uint64_t slot = node_slot(volume, id);
	struct node *node = slot < MAX_NODES ? nodes[slot] : NULL;
	return node != NULL && node->volume == volume ? node : NULL;
}

uint64_t node_id(const struct node *node)
{
	return slot_id(node->slot);
}

struct name *node_name(const struct node *node)
{
	LIST_EACH (link, &node->names)
		if (!LIST_ITEM(link, struct name, by_node)->is_displaced)
			return LIST_ITEM(link, struct name, by_node);
	return NULL;
}

int node_matches(const struct node *node, const struct file_state *state)
{
	const struct identity *own = &node->identity, *other = &state->identity;
	/* The number of an open file is not reused, and overlayfs changes the time of birth when it copies one up. */
	return own->device == other->device && own->inode == other->inode && own->type == other->type &&
	       own->target == other->target && (node->fd >= 0 || own->birth == other->birth);
}

static void keep_open(struct node *node)
{
	closable[node->closable_kind].count -= node->by_use.next != NULL;
	list_remove(&node->by_use);
}

void node_free(struct node *node)
{
	keep_open(node);
	if (node->fd >= 0)
		close(node->fd);
	nodes[free_slots[free_count++] = node->slot] = NULL;
	node_count--;
	free(node);
}

int node_is_closable(const struct node *node)
{
	return node->fd >= 0 && node->handle_count == 0 && !node->is_recalled && node_name(node) != NULL;
}

void node_touch(struct node *node)
{
	keep_open(node);
	if (!node_is_closable(node))
		return;
	node->closable_kind = node->is_precious;
	list_add(&closable[node->closable_kind].list, &node->by_use);
	closable[node->closable_kind].count++;
}

static struct node *oldest(int kind)
{
	return LIST_ITEM(closable[kind].list.previous, struct node, by_use);
}

void node_close(struct node *node)
{
	struct file_state state;
	keep_open(node);
	if (file_state_at(node->fd, "", &state) == 0)
		node->identity.birth = state.identity.birth;
	close(node->fd);
	node->fd = -1;
}

struct node *nodes_next_to_close(void)
{
	int kind = closable[0].count <= closable[0].max;
	return closable[kind].count <= closable[kind].max ? NULL : oldest(kind);
}

void nodes_close_all(void)
{
	for (int kind = 0; kind < 2; kind++)
		while (closable[kind].count > 0)
			node_close(oldest(kind));
}

/* Renames at home can leave the recorded names in a cycle, so the depth is limited. */
static int reopen(struct node *node, int depth)
{
	struct file_state state;
	if (node->fd >= 0)
		return node->fd;
	const struct name *name = node_name(node);
	errno = ESTALE;
	int directory = name == NULL || depth == MAX_DEPTH ? -1 : reopen(name->parent, depth + 1);
	int fd = directory < 0 ? -1 : openat(directory, name->text, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd >= 0 && file_state_at(fd, "", &state) == 0 && node_matches(node, &state)) {
		node->fd = fd;
		node_touch(node);
		return fd;
	}
	if (fd >= 0)
		close(fd);
	if (fd >= 0 || errno == ENOENT)
		errno = ESTALE;
	return -1;
}

int node_fd(struct node *node)
{
	node_touch(node);
	return reopen(node, 0);
}

int node_state(struct node *node, struct file_state *state)
{
	return node_fd(node) < 0 ? -1 : file_state_at(node->fd, "", state);
}

uint64_t node_inode_mask(const struct node *node)
{
	uint64_t difference = node->identity.device ^ nodes[node->volume + 1]->identity.device;
	return difference * 0x9e3779b97f4a7c15ULL >> INODE_BITS << INODE_BITS;
}

int reopen_node(struct node *node, int flags)
{
	errno = EACCES;
	if (!(S_ISDIR(node->identity.type) || (S_ISREG(node->identity.type) && !node->is_covered)) || node_fd(node) < 0)
		return -1;
	return open(FD_PATH(node->fd), flags | O_LARGEFILE | O_CLOEXEC);
}
