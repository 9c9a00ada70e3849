/* Translates ids and inode numbers between this machine and a caller of /mfs. See "/mfs" in docs/reference/security.md.
 */
#include "share-view.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static uint32_t own_uid, own_gid, caller_uid, caller_gid;
static int has_local_ids;
static uint64_t member_hash;

void view_start(uint32_t uid, uint32_t gid, int is_local, const char *member)
{
	own_uid = getuid();
	own_gid = getgid();
	caller_uid = uid;
	caller_gid = gid;
	has_local_ids = is_local;
	member_hash = hash_text(0, member);
}

uint64_t view_inode(uint64_t device, uint64_t inode)
{
	return (inode ^ ((member_hash + device) * 0x9e3779b97f4a7c15 & ~0xffffffffULL)) & INT64_MAX;
}

static uint32_t shown_id(uint32_t id, uint32_t own, uint32_t callers)
{
	if (id == own)
		return callers;
	return id == 0 || (has_local_ids && id - FIRST_ANONYMOUS_ID >= MAX_ANONYMOUS_IDS) ? id : NOBODY;
}

int view_node(const struct node *node, struct fuse_attr *attributes)
{
	struct file_state state;
	if (file_state_at(node->fd, "", &state) < 0)
		return -errno;
	*attributes = state.attributes;
	attributes->ino = view_inode(node->identity.device, node->identity.inode);
	attributes->uid = shown_id(attributes->uid, own_uid, caller_uid);
	attributes->gid = shown_id(attributes->gid, own_gid, caller_gid);
	return sizeof *attributes;
}

int view_above_shares(const char *path, struct fuse_attr *attributes)
{
	uint64_t inode = hash_text(member_hash, path) & INT64_MAX;
	*attributes = (struct fuse_attr){ .ino = inode, .mode = S_IFDIR | 0555, .nlink = 1 };
	return sizeof *attributes;
}

int view_translate_change(const struct node *node, struct fuse_setattr_in *change)
{
	if (((change->valid & FATTR_UID) && change->uid != caller_uid) ||
	    ((change->valid & FATTR_GID) && change->gid != caller_gid && !has_local_ids))
		return -EPERM;
	change->uid = own_uid;
	change->gid = change->gid == caller_gid ? own_gid : change->gid;
	/* No caller may leave a set-user-ID or set-group-ID program on another member. */
	change->mode &= S_ISDIR(node->identity.type) ? 07777 : 01777;
	return 0;
}
