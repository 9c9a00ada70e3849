/*
 * The messages between the /mfs of one member and a file server on another. A connection begins with one line that
 * names the caller (mfs/core/hello.ts), which is answered like a request. Requests are then answered in order.
 * Integers are little-endian. Attributes and directory entries have the layouts of <linux/fuse.h>.
 */
#ifndef MFS_PROTOCOL_H
#define MFS_PROTOCOL_H

#include <limits.h>
#include <linux/fuse.h>
#include <stdint.h>

enum { MAX_DATA = 256 * 1024, MAX_REQUEST = PATH_MAX + MAX_DATA };
enum { NOBODY = 65534 };

enum operation {
	MFS_STAT = 1, /* of the handle, or of the path if the handle is 0; returns the attributes */
	MFS_SETATTR,  /* likewise; the data is a fuse_setattr_in */
	MFS_ACCESS,   /* `mode` as for access(2) */
	MFS_READLINK, /* returns the target */
	MFS_STATFS,   /* returns a fuse_kstatfs */
	MFS_OPEN,     /* as the given handle; `offset` is the expected inode number, or 0; returns the attributes */
	MFS_CLOSE,
	MFS_READ,  /* at most `size` bytes */
	MFS_WRITE, /* `flags` may have O_APPEND; returns a fuse_write_out */
	MFS_SYNC,
	MFS_LIST,    /* returns at most `size` bytes of the fuse_dirents that follow `offset` */
	MFS_MKDIR,   /* returns the attributes, as the next two do */
	MFS_SYMLINK, /* the data is the target */
	MFS_LINK,    /* the data is the existing path */
	MFS_UNLINK,  /* `flags` as for unlinkat(2) */
	MFS_RENAME,  /* the data is the new path; `flags` as for renameat2(2) */
};

/* A NUL-terminated path follows, which may be empty, and then the data. `length` covers both. */
struct request {
	uint32_t length, operation;
	uint64_t handle, offset;
	uint32_t size, flags, mode;
	uint32_t is_deliberate; /* the caller only reads the link, or opens a file that she expects to exist */
};

/* `length` bytes follow. */
struct response {
	uint32_t length;
	int32_t error;
};

/*
 * An error with which the server ends a connection. It has executed none of the unanswered requests, so the client may
 * repeat them on a new connection.
 */
enum { MFS_RECONNECT = -1 };

/* FNV-1a, continued from `seed`. */
static inline uint64_t hash_text(uint64_t seed, const char *text)
{
	uint64_t hash = seed ^ 0xcbf29ce484222325;
	for (; *text != 0; text++)
		hash = (hash ^ (unsigned char)*text) * 0x100000001b3;
	return hash;
}

/* Makes a socket fail when its peer's kernel has been silent for 8 s. A slow disk does not have that effect. */
void watch_peer(int fd);

#endif
