/* Reads a file's attributes with statx(2), which not every C library has. */
#define _GNU_SOURCE
#include "file-state.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { BASIC_FIELDS = 0x7ff, BIRTH_FIELD = 0x800 };
/* stdio sizes its buffers by this, and each write is a request. */
enum { BLOCK_SIZE_HINT = 64 * 1024 };

struct timestamp {
	uint64_t seconds;
	uint32_t nanoseconds, reserved;
};

struct extended_stat {
	uint32_t mask, block_size;
	uint64_t flags;
	uint32_t links, uid, gid;
	uint16_t mode, reserved;
	uint64_t inode, size, blocks, flag_mask;
	struct timestamp accessed, born, changed, modified;
	uint32_t special_major, special_minor, major, minor;
	uint64_t spare[14];
};

int file_state_at(int directory, const char *name, struct file_state *state)
{
	struct extended_stat in;
	int flags = AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
	if (syscall(SYS_statx, directory, name, flags, BASIC_FIELDS | BIRTH_FIELD, &in) < 0)
		return -1;
	uint64_t birth = in.mask & BIRTH_FIELD ? in.born.seconds * 1000000000 + in.born.nanoseconds : 0;
	state->identity = (struct identity){ (uint64_t)in.major << 32 | in.minor, in.inode, birth, in.mode & S_IFMT };
	state->attributes = (struct fuse_attr){
		.ino = in.inode,
		.size = in.size,
		.blocks = in.blocks,
		.atime = in.accessed.seconds,
		.mtime = in.modified.seconds,
		.ctime = in.changed.seconds,
		.atimensec = in.accessed.nanoseconds,
		.mtimensec = in.modified.nanoseconds,
		.ctimensec = in.changed.nanoseconds,
		.mode = in.mode,
		.nlink = in.links,
		.uid = in.uid,
		.gid = in.gid,
		.rdev = (in.special_minor & 0xff) | in.special_major << 8 | (in.special_minor & ~0xffU) << 12,
		.blksize = BLOCK_SIZE_HINT,
	};
	return 0;
}
