/* The entries of a directory, in an order that stays valid when the directory changes or is opened again. */
#ifndef MFS_LISTING_H
#define MFS_LISTING_H

#include <stddef.h>
#include <stdint.h>

struct listing {
	struct entry **entries;
	size_t count, capacity;
};

/* Reads the directory `fd` or, if that is -1, lists the shares below `path`. Returns 0 or a negative errno. */
int listing_read(struct listing *listing, int fd, const char *path);

/* Writes the fuse_dirents that follow `offset`, and returns their length. */
int listing_format(const struct listing *listing, uint64_t offset, char *output, size_t capacity);

void listing_clear(struct listing *listing);

/* Appends one fuse_dirent if it fits. Returns its size, or 0. */
size_t put_dirent(char *output, size_t capacity, const char *name, uint64_t inode, uint64_t offset, unsigned type);

#endif
