/* Lists shared directories for /mfs. */
#ifndef HOMEFS_LISTING_H
#define HOMEFS_LISTING_H

#include "../server/cache/nodes.h"

struct listing {
	struct entry **entries;
	size_t count, capacity;
};

/* Reads the directory, or without a node the one above the shares at `path`. Returns 0 or a negative errno. */
int listing_read(struct listing *listing, const struct node *node, const char *path);

/* Writes the fuse_dirents that follow the offset, and returns their size. */
int listing_format(const struct listing *listing, uint64_t offset, char *output, size_t capacity);

void listing_clear(struct listing *listing);

#endif
