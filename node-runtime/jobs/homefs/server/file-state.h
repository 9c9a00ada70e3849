/* Reads a file's identity and attributes. */
#ifndef HOMEFS_FILE_STATE_H
#define HOMEFS_FILE_STATE_H

#include <stdio.h>

#include "../protocol.h"

/* The path of a descriptor's file, valid until the end of the block. The server works in /proc/self/fd. */
#define FD_PATH(fd) fd_path((char[16]){ 0 }, fd)

static inline const char *fd_path(char *buffer, int fd)
{
	snprintf(buffer, 16, "%d", fd);
	return buffer;
}

/* The time of birth tells a file from an earlier one with the same inode number. It is 0 if it is not recorded. */
struct identity {
	uint64_t device, inode, birth, type;
	/* The hash of a symbolic link's target, which the host's kernel keeps for as long as it knows the node. */
	uint64_t target;
};

struct file_state {
	struct identity identity;
	struct fuse_attr attributes;
};

/* Follows no link. An empty name stands for `directory` itself. Returns -1 with errno. */
int file_state_at(int directory, const char *name, struct file_state *state);

/* Gives the path of a descriptor's file inside its volume, with a leading slash. Returns -1 if that is not known.
   `path` has space for PATH_MAX bytes. */
int path_in_volume(int fd, char *path);

/* A digest of the attributes that a change of the file alters. It is never 0. */
uint64_t stamp_of(const struct fuse_attr *attributes);
/* The stamp of the size and the mtime alone. */
uint64_t version_of(const struct fuse_attr *attributes);
/* The version of a descriptor's file, or 0. It neither asks nor flushes to the server of a network file system. */
uint64_t local_version_of(int fd);

/* Timestamps are coarse, so a second change within this time can leave a stamp as it is. */
enum { TIMESTAMP_STEP_S = 2 };

int is_older(int64_t seconds, int age_s);

/* A record of getdents64(2). */
struct directory_record {
	uint64_t inode, next;
	uint16_t length;
	uint8_t type;
	char name[];
};

#endif
