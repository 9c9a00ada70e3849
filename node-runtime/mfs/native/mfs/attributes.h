/* Translates the attributes of files between this machine and the caller's. Failures are a negative errno. */
#ifndef MFS_ATTRIBUTES_H
#define MFS_ATTRIBUTES_H

#include <sys/types.h>

#include "protocol.h"

/* `uid` and `gid` are what the caller calls herself. `is_local` means that her ids are those of this machine. */
void attributes_init(uint32_t uid, uint32_t gid, int is_local, const char *member);

/* The inode number that callers see. It differs between members and disks, or cp would take two files for one. */
uint64_t shown_inode(dev_t device, ino_t inode);

/* Fails with ENOENT for devices, FIFOs and sockets, which /mfs does not show. */
int attributes_of(int fd, struct fuse_attr *attributes);

/* The attributes of a directory that only leads to shares. */
void attributes_above(const char *path, struct fuse_attr *attributes);

/* Applies the change. `fd` may have O_PATH, unless the change has FATTR_FH. */
int attributes_set(int fd, const struct fuse_setattr_in *change);

/* Returns a path that leads to the open file. It is valid until the next call. */
const char *path_of_fd(int fd);

#endif
