/* statx(2), which the musl of Debian 12 lacks. */
#ifndef PLUMPOS_EXTENDED_STAT_H
#define PLUMPOS_EXTENDED_STAT_H

#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { TYPE_FIELD = 0x1, BASIC_FIELDS = 0x7ff, BIRTH_FIELD = 0x800 };
/* A flag: use the kernel's cached attributes, and do not ask the file system. */
enum { CACHED_ATTRIBUTES = 0x4000 };
/* A flag: always ask the file system. */
enum { FRESH_ATTRIBUTES = 0x2000 };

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

static inline int extended_stat(int directory, const char *name, int flags, unsigned fields, struct extended_stat *out)
{
	return (int)syscall(SYS_statx, directory, name, flags, fields, out);
}

#endif
