/* The byte ranges that one owner has locked. The kernel cannot list them on every file system. */
#ifndef HOMEFS_RANGES_H
#define HOMEFS_RANGES_H

#include "../list.h"
#include "../protocol.h"

struct range {
	struct list link;
	struct fuse_file_lock lock;
};

int ranges_have_room(void);

/* Records a lock or an unlock. */
void ranges_set(struct list *ranges, struct fuse_file_lock lock);
void ranges_clear(struct list *ranges);

#endif
