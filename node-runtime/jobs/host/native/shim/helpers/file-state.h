/* statx(2), which the 32-bit C library lacks. */
#ifndef PLUMPOS_FILE_STATE_H
#define PLUMPOS_FILE_STATE_H

#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { FORCE_SYNC = 0x2000, DONT_SYNC = 0x4000 };
enum { TYPE_MODE_INODE_SIZE = 0x303, MODIFICATION_TIME = 0x40, BIRTH_TIME = 0x800 };

struct file_time {
	int64_t seconds;
	uint32_t nanoseconds, padding;
};

struct file_state {
	uint32_t mask, before_mode[6];
	uint16_t mode, padding;
	uint64_t inode, size, before_times[2];
	struct file_time accessed, born, changed, modified;
	uint32_t special_device[2], major, minor;
	uint64_t rest[14];
};
_Static_assert(sizeof(struct file_state) == 256, "struct statx has 256 bytes");

static inline int read_file_state(int directory, const char *path, int flags, unsigned mask, struct file_state *state)
{
	return (int)syscall(SYS_statx, directory, path, flags, mask, state);
}

#endif
