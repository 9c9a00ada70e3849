/* The files that the host's kernel knows. */
#define _GNU_SOURCE
#include "nodes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "names.h"
#include "process.h"

/* The user's own programs need inotify watches too. A file beyond this limit is cached for only a second. */
enum { MAX_WATCHES = 16384 };
enum { BUCKETS = 1 << 14, MAX_DEPTH = 2048 };

int nodes_inotify;
struct node *nodes[MAX_NODES];
unsigned node_count;

static struct list by_identity[BUCKETS], by_watch[BUCKETS];
/* The open nodes that can be found again, indexed by `is_precious`. */
static struct {
	struct list list;
	unsigned count, max;
} closable[2];
static uint32_t free_slots[MAX_NODES], free_count, next_slot = MAX_VOLUMES + 1;
static unsigned watch_count;
static uint8_t is_watchable[MAX_VOLUMES];

void nodes_start(int watches)
{
	struct rlimit limit;
	getrlimit(RLIMIT_NOFILE, &limit);
	unsigned descriptors = limit.rlim_cur < 65536 ? (unsigned)limit.rlim_cur : 65536;
	closable[0].max = descriptors / 64;
	closable[1].max = descriptors / 8;
	/* If the user has no inotify instance left, nothing is watched. */
	nodes_inotify = watches ? inotify_init1(IN_NONBLOCK | IN_CLOEXEC) : -1;
}

struct list *nodes_near_watch(int watch)
{
	return &by_watch[(unsigned)watch % BUCKETS];
}

static void watch(struct node *node, const struct node *parent)
{
	uint32_t events = S_ISDIR(node->identity.type) ? IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MOVE
	                                               : IN_ATTRIB | IN_MODIFY | IN_CLOSE_WRITE;
	int has_contents = S_ISDIR(node->identity.type) || S_ISREG(node->identity.type);
	if (has_contents && is_watchable[node->volume] && watch_count < MAX_WATCHES)
		node->watch = inotify_add_watch(nodes_inotify, FD_PATH(node->fd), events);
	if (node->watch >= 0) {
		list_add(nodes_near_watch(node->watch), &node->by_watch);
		watch_count++;
	}
	node->is_watched = has_contents ? node->watch >= 0 : parent != NULL && parent->is_watched;
}

/* A file that is in two volumes has two nodes with one watch. */
static void unwatch(struct node *node)
{
	list_remove(&node->by_watch);
	watch_count--;
	LIST_EACH (link, nodes_near_watch(node->watch))
		if (LIST_ITEM(link, struct node, by_watch)->watch == node->watch)
			return;
	inotify_rm_watch(nodes_inotify, node->watch);
}

static struct node *create(uint32_t slot, unsigned volume, int fd, const struct file_state *state)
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

void nodes_add_root(unsigned volume, int fd, int reports_changes)
{
	struct file_state state;
	if (file_state_at(fd, "", &state) < 0)
		die("cannot read the attributes of volume %u: %s", volume, strerror(errno));
	is_watchable[volume] = (uint8_t)reports_changes;
	watch(create(volume + 1, volume, fd, &state), NULL);
}

struct node *node_at(unsigned volume, uint64_t id)
{
	uint64_t slot = node_slot(volume, id);
	struct node *node = slot < MAX_NODES ? nodes[slot] : NULL;
	return node != NULL && node->volume == volume ? node : NULL;
}

uint64_t node_id(const struct node *node)
{
	return node->slot <= MAX_VOLUMES ? FUSE_ROOT_ID : node->slot;
}

int node_matches(const struct node *node, const struct file_state *state)
{
	const struct identity *own = &node->identity, *other = &state->identity;
	/* The number of an open file is not reused, and overlayfs changes the time of birth when it copies one up. */
	return own->device == other->device && own->inode == other->inode && own->type == other->type &&
	       (node->fd >= 0 || own->birth == other->birth);
}

static void keep_open(struct node *node)
{
	closable[node->closable_kind].count -= node->by_use.next != NULL;
	list_remove(&node->by_use);
}

void node_touch(struct node *node)
{
	keep_open(node);
	if (node->fd < 0 || node->handle_count > 0 || list_is_empty(&node->names))
		return;
	node->closable_kind = node->is_precious;
	list_add(&closable[node->closable_kind].list, &node->by_use);
	closable[node->closable_kind].count++;
}

struct node *nodes_close_one(void)
{
	struct file_state state;
	int kind = closable[0].count <= closable[0].max;
	if (closable[kind].count <= closable[kind].max)
		return NULL;
	struct node *node = LIST_ITEM(closable[kind].list.previous, struct node, by_use);
	keep_open(node);
	if (file_state_at(node->fd, "", &state) == 0)
		node->identity.birth = state.identity.birth;
	close(node->fd);
	node->fd = -1;
	return node;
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
	int error = file_state_at(fd, "", &state) < 0 ? errno : free_count == 0 && next_slot == MAX_NODES ? ENFILE : 0;
	if (error != 0) {
		close(fd);
		errno = error;
		return NULL;
	}
	struct list *bucket = &by_identity[(state.identity.inode + 31 * state.identity.device) % BUCKETS];
	struct node *node = find(bucket, parent->volume, &state);
	if (node == NULL) {
		node = create(free_count > 0 ? free_slots[--free_count] : next_slot++, parent->volume, fd, &state);
		list_add(bucket, &node->by_identity);
		watch(node, parent);
	} else if (node->fd < 0) {
		node->fd = fd;
	} else {
		close(fd);
	}
	node->lookups++;
	return node;
}

void node_forget(struct node *node, uint64_t lookups)
{
	node->lookups -= lookups < node->lookups ? lookups : node->lookups;
	if (node->lookups > 0 || node->handle_count > 0 || node->slot <= MAX_VOLUMES)
		return;
	names_drop_all(node);
	keep_open(node);
	list_remove(&node->by_identity);
	list_remove(&node->by_lease);
	if (node->watch >= 0)
		unwatch(node);
	if (node->fd >= 0)
		close(node->fd);
	nodes[free_slots[free_count++] = node->slot] = NULL;
	node_count--;
	free(node);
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

uint64_t node_inode_mask(const struct node *node)
{
	uint64_t difference = node->identity.device ^ nodes[node->volume + 1]->identity.device;
	return difference * 0x9e3779b97f4a7c15ULL >> INODE_BITS << INODE_BITS;
}
