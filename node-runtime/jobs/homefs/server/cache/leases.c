/* Decides what the host may cache, and for how long. See "Caching" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "leases.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "../confined/grant-paths.h"
#include "changes.h"
#include "host-cache.h"
#include "installed.h"
#include "invalidations.h"
#include "paths.h"
#include "programs.h"
#include "watches.h"
#include "watching.h"

static const uint64_t SECONDS[] = { [LEASE_NONE] = 0, [LEASE_BRIEF] = 1, [LEASE_LONG] = 1 << 30 };

static uint8_t permissions_of(const struct node *node)
{
	uint8_t permissions = 0;
	for (int bit = X_OK; bit <= R_OK; bit *= 2)
		permissions |= access(FD_PATH(node->fd), bit) == 0 ? bit : 0;
	permissions |= listxattr(FD_PATH(node->fd), NULL, 0) == 0 ? RIGHT_NO_XATTRS : 0;
	return is_readable_in_grant(node) ? permissions : permissions & ~R_OK;
}

int leases_need_block(const struct node *node, const struct fuse_attr *attributes)
{
	return attributes->blocks == 0 && attributes->size > 0 && node->opened[O_RDWR] > 0;
}

int leases_describe(struct node *node, struct fuse_attr *attributes)
{
	struct file_state state;
	if (!programs_is_retired(node)) {
		watching_use(node);
		installed_review(node);
	}
	if (node_state(node, &state) < 0)
		return -1;
	int is_retired = programs_check(node, &state.attributes);
	*attributes = state.attributes;
	attributes->ino ^= node_inode_mask(node);
	if (leases_need_block(node, attributes))
		attributes->blocks = 1;
	if (host_caches && !is_retired)
		cache_on_described(node, attributes, permissions_of(node), watches_cover(node));
	return 0;
}

uint64_t leases_for_attributes(struct node *node)
{
	if (watches_cover(node) || programs_is_retired(node))
		return SECONDS[LEASE_LONG];
	changes_check_at_barrier(node);
	return SECONDS[LEASE_BRIEF];
}

static int is_leased(const struct name *name)
{
	return name != NULL && name->lease != LEASE_NONE;
}

/*
 * The server can only check the names above an opened file. So the host does not cache symbolic links, which lead
 * elsewhere, or special files, which it opens without a request. Nor does it cache a name that was just replaced.
 * During a task's second attempt it caches no further name, because a change of that name would make the attempt fail.
 */
static enum lease lease_of(const struct node *directory, const char *text, const struct node *node)
{
	int is_checked = node == NULL || S_ISDIR(node->identity.type) || S_ISREG(node->identity.type);
	if (node != NULL && S_ISFIFO(node->identity.type))
		return LEASE_NONE;
	if (!directory->cache->is_system && (!is_checked || name_find_displaced(directory, text) != NULL))
		return LEASE_NONE;
	if (!directory->cache->is_system && paths_are_retried() && !is_leased(name_find(directory, text)))
		return LEASE_NONE;
	return directory->watch >= 0 ? LEASE_LONG : LEASE_BRIEF;
}

uint64_t leases_for_name(struct node *directory, const char *text, struct node *node)
{
	struct fuse_attr attributes;
	/* A volume's root is never looked up, and the class of a file depends on that of its directory. */
	if (directory->cache->stamp == 0)
		leases_describe(directory, &attributes);
	watching_use(directory);
	struct name *earlier = name_find(directory, text);
	if (earlier != NULL && earlier->node != node)
		name_displace(earlier);
	enum lease lease = lease_of(directory, text, node);
	if ((node == NULL && lease != LEASE_LONG) || name_set(directory, text, node, lease) == NULL)
		return 0;
	if (lease == LEASE_BRIEF)
		changes_check_at_barrier(node);
	return SECONDS[lease];
}

void leases_move_name(struct node *directory, const char *text, struct node *node, enum lease lease)
{
	watching_use(directory);
	if (node == NULL || name_set(directory, text, node, lease) == NULL)
		return invalidate_name(directory, text);
	installed_review(node);
	if (directory->watch >= 0)
		return;
	if (lease == LEASE_LONG)
		cache_on_name_unwatched(directory);
	changes_check_at_barrier(lease == LEASE_LONG ? directory : node);
}
