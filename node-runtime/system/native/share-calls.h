/*
 * The calls of a member's /mfs to a homefs server for shared directories. Many callers use the same cached names
 * there, so a call names its file by a path or by a handle, and not by a node. A connection begins with one line that
 * names the caller (jobs/mfs/core/hello.ts), and goes on with the frames of homefs. It is never resumed.
 */
#ifndef PLUMPOS_SHARE_CALLS_H
#define PLUMPOS_SHARE_CALLS_H

#include <linux/fuse.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { NOBODY = 65534 };

/*
 * A NUL-terminated path follows, and then the written data, the target of a symbolic link, or the other path of a link
 * or rename. The calls that name or open a file are answered with only its fuse_attr.
 */
struct share_call {
	uint64_t unique;
	/* The client chooses a handle when it opens a file. Without one, the path counts. */
	uint64_t handle;
	/* The inode number that the path must have had recently, or 0. */
	uint64_t inode;
	uint32_t opcode;
	/* The caller only reads the link, or opens a file that she expects to exist. */
	uint32_t is_deliberate;
	union {
		uint64_t fh;
		struct fuse_access_in access;
		struct fuse_create_in create;
		struct fuse_interrupt_in interrupt;
		struct fuse_link_in link;
		struct fuse_lk_in lock;
		struct fuse_read_in read;
		struct fuse_rename2_in rename;
		struct fuse_setattr_in change;
		struct fuse_write_in write;
	} body;
};

/*
 * A reply whose `unique` is 0 is about the connection: it accepts or refuses the caller, or it has this error. The
 * server has then changed nothing for the unanswered calls, so the client may repeat them on a new connection.
 */
#define SHARE_RECONNECT EAGAIN

/* FNV-1a, continued from `seed`. */
static inline uint64_t hash_text(uint64_t seed, const char *text)
{
	uint64_t hash = seed ^ 0xcbf29ce484222325;
	for (; *text != 0; text++)
		hash = (hash ^ (unsigned char)*text) * 0x100000001b3;
	return hash;
}

/* Appends a directory entry, and returns its size, or 0 if it does not fit. */
static inline size_t put_dirent(char *output, size_t capacity, const char *name, struct fuse_dirent head)
{
	head.namelen = (uint32_t)strlen(name);
	size_t size = FUSE_DIRENT_SIZE(&head);
	if (size > capacity)
		return 0;
	memset(output, 0, size);
	memcpy(output, &head, FUSE_NAME_OFFSET);
	memcpy(output + FUSE_NAME_OFFSET, name, head.namelen);
	return size;
}

#endif
