/* Decides what the host may cache, and for how long. See "Caching" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "leases.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "changes.h"
#include "invalidations.h"
#include "paths.h"
#include "programs.h"
#include "watches.h"

static const uint64_t SECONDS[] = { [LEASE_NONE] = 0, [LEASE_BRIEF] = 1, [LEASE_LONG] = 1 << 30 };

static void update_rights(struct node *node, const struct fuse_attr *attributes)
{
	const struct name *name = node_name(node);
	int is_root = node_id(node) == FUSE_ROOT_ID;
	uint8_t rights = RIGHT_KNOWN;
	for (int bit = X_OK; bit <= R_OK; bit *= 2)
		rights |= access(FD_PATH(node->fd), bit) == 0 ? bit : 0;
	node->is_system = attributes->uid == 0 && (!(rights & W_OK) || S_ISLNK(attributes->mode)) &&
	                  (is_root || (name != NULL && name->parent->is_system));
	int is_current = !node->is_outdated && (!S_ISREG(attributes->mode) || node->host_size != UNKNOWN_SIZE);
	if (node->is_system && is_current && (is_root || name->parent->watch >= 0))
		rights |= RIGHT_SYSTEM;
	node->rights = watches_cover(node) && !(node->is_covered && !S_ISDIR(attributes->mode)) ? rights : 0;
	if ((node->rights & RIGHT_SYSTEM) && (S_ISREG(attributes->mode) || S_ISDIR(attributes->mode)))
		node->host_may_open = 1;
}

/* The kernel ignores attributes that race with an invalidation or a write, so only the first ones are certain. */
static void note_described(struct node *node, const struct fuse_attr *attributes)
{
	uint64_t stamp = stamp_of(attributes);
	if (node->stamp == 0)
		node->host_size = (int64_t)attributes->size;
	else if (node->host_size != (int64_t)attributes->size)
		node->host_size = UNKNOWN_SIZE;
	node->is_outdated |= node->stamp != 0 && node->stamp != stamp;
	node->stamp = stamp;
	node->changed_at = (int64_t)attributes->ctime;
}

int leases_need_block(const struct node *node, const struct fuse_attr *attributes)
{
	return attributes->blocks == 0 && attributes->size > 0 && node->opened[O_RDWR] > 0;
}

int leases_describe(struct node *node, struct fuse_attr *attributes)
{
	struct file_state state;
	if (!programs_is_retired(node))
		watches_use(node);
	if (node_state(node, &state) < 0)
		return -1;
	int is_retired = programs_check(node, &state.attributes);
	*attributes = state.attributes;
	attributes->ino ^= node_inode_mask(node);
	if (leases_need_block(node, attributes))
		attributes->blocks = 1;
	if (host_caches && !is_retired) {
		note_described(node, attributes);
		update_rights(node, attributes);
	}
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
	if (!directory->is_system && (!is_checked || name_find_displaced(directory, text) != NULL))
		return LEASE_NONE;
	if (!directory->is_system && paths_are_retried() && !is_leased(name_find(directory, text)))
		return LEASE_NONE;
	return directory->watch >= 0 ? LEASE_LONG : LEASE_BRIEF;
}

uint64_t leases_for_name(struct node *directory, const char *text, struct node *node)
{
	struct fuse_attr attributes;
	/* A volume's root is never looked up, and the class of a file depends on that of its directory. */
	if (directory->stamp == 0)
		leases_describe(directory, &attributes);
	watches_use(directory);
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
	watches_use(directory);
	if (node == NULL || name_set(directory, text, node, lease) == NULL)
		return invalidate_name(directory, text);
	if (directory->watch >= 0)
		return;
	directory->has_unwatched_names |= lease == LEASE_LONG;
	changes_check_at_barrier(lease == LEASE_LONG ? directory : node);
}

uint8_t leases_rights(const struct node *node)
{
	return node->rights | (list_is_empty(&node->lock_holders) ? 0 : RIGHT_LOCKED);
}
