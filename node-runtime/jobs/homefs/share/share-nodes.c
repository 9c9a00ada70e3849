/* Holds the nodes that the paths of /mfs calls lead to. */
#include "share-nodes.h"

#include <errno.h>
#include <sys/stat.h>

#include "../server/cache/lifetimes.h"
#include "native/clock.h"
#include "share-view.h"
#include "shares.h"

/* A kept file keeps its disk busy, so the time is short. */
enum { MAX_HELD = 8, MAX_KEPT = 256, KEEP_MS = 1000 };

static struct node *held[MAX_HELD];
static unsigned held_count;
/* A ring, with the oldest at `first_kept`. */
static struct kept {
	struct node *node;
	uint64_t path_hash;
	long long until;
} kept[MAX_KEPT];
static unsigned first_kept, kept_count;

struct node *share_node_hold(struct node *node)
{
	return held[held_count++] = node;
}

struct node *share_node_of(int fd)
{
	errno = -fd;
	struct node *node = fd < 0 ? NULL : node_adopt(node_at(0, FUSE_ROOT_ID), fd);
	if (node == NULL)
		return NULL;
	uint64_t type = share_node_hold(node)->identity.type;
	errno = ENOENT;
	return S_ISREG(type) || S_ISDIR(type) || S_ISLNK(type) ? node : NULL;
}

static int has_inode(const struct node *node, uint64_t inode)
{
	return view_inode(node->identity.device, node->identity.inode) == inode;
}

struct node *share_node_at(const char *path, uint64_t inode)
{
	struct node *node = share_node_of(open_shared(path));
	if (inode == 0 || (node == NULL ? errno != ENOENT : has_inode(node, inode)))
		return node;
	uint64_t path_hash = hash_text(0, path);
	for (unsigned i = 0; i < kept_count; i++) {
		const struct kept *entry = &kept[(first_kept + i) % MAX_KEPT];
		if (entry->path_hash == path_hash && has_inode(entry->node, inode))
			return entry->node;
	}
	errno = ESTALE;
	return NULL;
}

static void release_oldest(void)
{
	node_forget(kept[first_kept].node, 1);
	first_kept = (first_kept + 1) % MAX_KEPT;
	kept_count--;
}

void share_node_keep(struct node *node, const char *path)
{
	node->lookups++;
	if (kept_count == MAX_KEPT)
		release_oldest();
	kept[(first_kept + kept_count++) % MAX_KEPT] =
		(struct kept){ node, hash_text(0, path), monotonic_ms() + KEEP_MS };
}

int share_nodes_release(void)
{
	while (held_count > 0)
		node_forget(held[--held_count], 1);
	while (kept_count > 0 && time_until(kept[first_kept].until) == 0)
		release_oldest();
	return kept_count == 0 ? -1 : (int)time_until(kept[first_kept].until);
}
