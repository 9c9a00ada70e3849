/* Reads and changes the attributes of shared files. */
#define _GNU_SOURCE
#include "attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static uint32_t own_uid, own_gid, caller_uid, caller_gid;
static int has_local_ids;
static uint64_t member_hash;

void attributes_init(uint32_t uid, uint32_t gid, int is_local, const char *member)
{
	own_uid = getuid();
	own_gid = getgid();
	caller_uid = uid;
	caller_gid = gid;
	has_local_ids = is_local;
	member_hash = hash_text(0, member);
}

uint64_t shown_inode(dev_t device, ino_t inode)
{
	return (inode ^ ((member_hash + device) * 0x9e3779b97f4a7c15 & ~0xffffffffULL)) & INT64_MAX;
}

static uint32_t shown_id(uint32_t id, uint32_t own, uint32_t callers)
{
	if (id == own)
		return callers;
	return id == 0 || (has_local_ids && id - FIRST_ANONYMOUS_ID >= MAX_ANONYMOUS_IDS) ? id : NOBODY;
}

int attributes_of(int fd, struct fuse_attr *attributes)
{
	struct stat state;
	if (fstat(fd, &state) < 0)
		return -errno;
	if (!S_ISREG(state.st_mode) && !S_ISDIR(state.st_mode) && !S_ISLNK(state.st_mode))
		return -ENOENT;
	*attributes = (struct fuse_attr){
		.ino = shown_inode(state.st_dev, state.st_ino),
		.size = (uint64_t)state.st_size,
		.blocks = (uint64_t)state.st_blocks,
		.atime = (uint64_t)state.st_atim.tv_sec,
		.mtime = (uint64_t)state.st_mtim.tv_sec,
		.ctime = (uint64_t)state.st_ctim.tv_sec,
		.atimensec = (uint32_t)state.st_atim.tv_nsec,
		.mtimensec = (uint32_t)state.st_mtim.tv_nsec,
		.ctimensec = (uint32_t)state.st_ctim.tv_nsec,
		.mode = state.st_mode,
		.nlink = (uint32_t)state.st_nlink,
		.uid = shown_id(state.st_uid, own_uid, caller_uid),
		.gid = shown_id(state.st_gid, own_gid, caller_gid),
	};
	return 0;
}

void attributes_above(const char *path, struct fuse_attr *attributes)
{
	uint64_t inode = hash_text(member_hash, path) & INT64_MAX;
	*attributes = (struct fuse_attr){ .ino = inode, .mode = S_IFDIR | 0555, .nlink = 1 };
}

const char *path_of_fd(int fd)
{
	static char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	return path;
}

static int set_owner(int fd, const struct fuse_setattr_in *change)
{
	int has_uid = (change->valid & FATTR_UID) != 0, has_gid = (change->valid & FATTR_GID) != 0;
	errno = EPERM;
	if ((has_uid && change->uid != caller_uid) || (has_gid && change->gid != caller_gid && !has_local_ids))
		return -1;
	gid_t gid = !has_gid ? (gid_t)-1 : change->gid == caller_gid ? own_gid : change->gid;
	return fchownat(fd, "", has_uid ? own_uid : (uid_t)-1, gid, AT_EMPTY_PATH);
}

static struct timespec time_of(int is_set, int is_now, uint64_t seconds, uint32_t nanoseconds)
{
	return (struct timespec){ (time_t)seconds, is_now ? UTIME_NOW : is_set ? (long)nanoseconds : UTIME_OMIT };
}

int attributes_set(int fd, const struct fuse_setattr_in *change)
{
	struct stat state;
	int valid = (int)change->valid;
	const char *path = path_of_fd(fd);
	if (fstat(fd, &state) < 0)
		return -errno;
	/* No caller may leave a set-user-ID or set-group-ID program on another member. */
	mode_t mode = change->mode & (S_ISDIR(state.st_mode) ? 07777 : 01777);
	if ((valid & FATTR_MODE) && chmod(path, mode) < 0)
		return -errno;
	if ((valid & (FATTR_UID | FATTR_GID)) && set_owner(fd, change) < 0)
		return -errno;
	off_t size = (off_t)change->size;
	if ((valid & FATTR_SIZE) && (valid & FATTR_FH ? ftruncate(fd, size) : truncate(path, size)) < 0)
		return -errno;
	const struct timespec times[] = {
		time_of(valid & FATTR_ATIME, valid & FATTR_ATIME_NOW, change->atime, change->atimensec),
		time_of(valid & FATTR_MTIME, valid & FATTR_MTIME_NOW, change->mtime, change->mtimensec),
	};
	/* A truncation has set the times already, and needs no ownership. */
	int sets_times = (valid & (FATTR_ATIME | FATTR_MTIME)) && !(valid & FATTR_SIZE);
	return sets_times && utimensat(AT_FDCWD, path, times, 0) < 0 ? -errno : 0;
}
