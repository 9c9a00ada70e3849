/* The byte ranges that one owner has locked. */
#include "ranges.h"

#include <fcntl.h>
#include <stdlib.h>

#include "../process.h"

enum { MAX_RANGES = 1 << 16 };

static unsigned count;

int ranges_have_room(void)
{
	return count < MAX_RANGES;
}

static void add(struct list *ranges, uint64_t start, uint64_t end, uint32_t type)
{
	struct range *range = allocate(sizeof *range);
	range->lock = (struct fuse_file_lock){ .start = start, .end = end, .type = type };
	list_add(ranges, &range->link);
	count++;
}

void ranges_set(struct list *ranges, struct fuse_file_lock lock)
{
	uint64_t start = lock.start, end = lock.end;
	LIST_EACH (link, ranges) {
		struct range *range = LIST_ITEM(link, struct range, link);
		struct fuse_file_lock old = range->lock;
		int merges = old.type == lock.type;
		if (old.end + merges < lock.start || old.start > lock.end + merges)
			continue;
		if (merges) {
			start = old.start < start ? old.start : start;
			end = old.end > end ? old.end : end;
		}
		if (!merges && old.start < lock.start)
			add(ranges, old.start, lock.start - 1, old.type);
		if (!merges && old.end > lock.end)
			add(ranges, lock.end + 1, old.end, old.type);
		list_remove(link);
		free(range);
		count--;
	}
	if (lock.type != F_UNLCK)
		add(ranges, start, end, lock.type);
}

void ranges_clear(struct list *ranges)
{
	ranges_set(ranges, (struct fuse_file_lock){ .end = INT64_MAX, .type = F_UNLCK });
}
