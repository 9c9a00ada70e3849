/*
 * Lists directories. The offset of an entry is the hash of its name, so a job that migrates in the middle of a
 * directory neither skips nor repeats an entry, even if it has deleted the earlier ones.
 */
#define _GNU_SOURCE
#include "listing.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../subpaths.h"
#include "share-view.h"
#include "shares.h"

struct entry {
	uint64_t offset, inode;
	unsigned type;
	char name[];
};

static int add(struct listing *listing, const char *name, size_t length, uint64_t inode, unsigned type)
{
	if (listing->count == listing->capacity) {
		size_t capacity = 2 * listing->capacity + 64;
		struct entry **larger = realloc(listing->entries, capacity * sizeof(void *));
		if (larger == NULL)
			return -ENOMEM;
		listing->entries = larger;
		listing->capacity = capacity;
	}
	struct entry *entry = calloc(1, sizeof *entry + length + 1);
	if (entry == NULL)
		return -ENOMEM;
	memcpy(entry->name, name, length);
	int is_dots = length <= 2 && strspn(entry->name, ".") == length;
	entry->offset = is_dots ? length : hash_text(0, entry->name) >> 2 | 1ULL << 62;
	entry->inode = inode;
	entry->type = type;
	listing->entries[listing->count++] = entry;
	return 0;
}

static int add_files(struct listing *listing, const struct node *node)
{
	DIR *directory = opendir(FD_PATH(node->fd));
	if (directory == NULL)
		return -errno;
	int result = 0;
	for (struct dirent *file; result == 0;) {
		errno = 0;
		if ((file = readdir(directory)) == NULL) {
			result = -errno;
			break;
		}
		unsigned type = file->d_type;
		if (type == DT_REG || type == DT_DIR || type == DT_LNK || type == DT_UNKNOWN)
			result = add(listing, file->d_name, strlen(file->d_name),
			             view_inode(node->identity.device, file->d_ino), type);
	}
	closedir(directory);
	return result;
}

static int add_shares(struct listing *listing, const char *path)
{
	int result = add(listing, ".", 1, 1, DT_DIR) | add(listing, "..", 2, 1, DT_DIR);
	for (size_t i = 0; result == 0 && share_at(i) != NULL; i++) {
		const char *rest = below(share_at(i)->path, path);
		int is_new = rest != NULL;
		size_t length = is_new ? strcspn(rest, "/") : 0;
		for (size_t j = 0; is_new && j < listing->count; j++)
			is_new = strncmp(listing->entries[j]->name, rest, length) != 0 ||
			         listing->entries[j]->name[length] != 0;
		if (is_new)
			result = add(listing, rest, length, 2 + i, DT_DIR);
	}
	return result;
}

static int by_offset(const void *a, const void *b)
{
	uint64_t first = (*(struct entry *const *)a)->offset, second = (*(struct entry *const *)b)->offset;
	return (first > second) - (first < second);
}

int listing_read(struct listing *listing, const struct node *node, const char *path)
{
	listing_clear(listing);
	int result = node == NULL ? add_shares(listing, path) : add_files(listing, node);
	if (result < 0)
		listing_clear(listing);
	else if (listing->count > 0)
		qsort(listing->entries, listing->count, sizeof(void *), by_offset);
	return result;
}

int listing_format(const struct listing *listing, uint64_t offset, char *output, size_t capacity)
{
	size_t first = 0, used = 0;
	for (size_t end = listing->count; first < end;) {
		size_t middle = (first + end) / 2;
		if (listing->entries[middle]->offset <= offset)
			first = middle + 1;
		else
			end = middle;
	}
	for (size_t size = 1; size > 0 && first < listing->count; used += size) {
		const struct entry *entry = listing->entries[first++];
		struct fuse_dirent head = { .ino = entry->inode, .off = entry->offset, .type = entry->type };
		size = put_dirent(output + used, capacity - used, entry->name, head);
	}
	return (int)used;
}

void listing_clear(struct listing *listing)
{
	for (size_t i = 0; i < listing->count; i++)
		free(listing->entries[i]);
	free(listing->entries);
	*listing = (struct listing){ 0 };
}
