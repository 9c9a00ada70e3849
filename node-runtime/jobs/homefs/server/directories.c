/* Lists the directories that the host has open. */
#define _GNU_SOURCE
#include "directories.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cache/proofs.h"
#include "handles.h"
#include "volumes.h"

/*
 * ext4 gives a 32-bit program only the upper half of a hashed position, and FUSE cannot tell who is asking. So the host
 * gets that half, unless it is also the half of the entry before.
 */
static uint64_t shortened(uint64_t position, uint64_t before)
{
	return position >> 32 == before >> 32 ? position : position >> 32;
}

static uint64_t widened(uint64_t position)
{
	return position > INT32_MAX ? position : position == INT32_MAX ? INT64_MAX : position << 32;
}

/* Converts as many records as fit. The kernel asks again from the offset of the last one. */
static int convert(const char *records, int length, const struct request *request, size_t capacity, int is_hashed)
{
	uint64_t position = widened(((const struct fuse_read_in *)request->body)->offset);
	size_t used = 0;
	for (const char *at = records; at < records + length;) {
		const struct directory_record *record = (const void *)at;
		struct fuse_dirent *entry = (void *)((char *)request->out + used);
		size_t name_length = strlen(record->name), bytes = FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET + name_length);
		if (used + bytes > capacity)
			break;
		memset(entry, 0, bytes);
		entry->ino = record->inode ^ node_inode_mask(request->node);
		entry->off = is_hashed ? shortened(record->next, position) : record->next;
		entry->namelen = (uint32_t)name_length;
		entry->type = record->type;
		memcpy(entry->name, record->name, name_length);
		position = record->next;
		used += bytes;
		at += record->length;
	}
	return (int)used;
}

int directories_list(struct request *request)
{
	static uint64_t records[MAX_REPLY / sizeof(uint64_t)];
	const struct fuse_read_in *in = request->body;
	const struct handle *handle = handle_of(request->node, in->fh);
	size_t capacity = in->size < MAX_REPLY ? in->size : MAX_REPLY;
	if (handle == NULL || handle->caches)
		proofs_note_listing(request->node);
	int fd = handle_duplicate(request->node, in->fh);
	if (fd < 0)
		return -errno;
	int is_hashed = volumes[request->node->volume].is_ext4 && lseek(fd, 0, SEEK_END) == INT64_MAX;
	int length = lseek(fd, (off_t)(is_hashed ? widened(in->offset) : in->offset), SEEK_SET) < 0
	                     ? -errno
	                     : checked(syscall(SYS_getdents64, fd, records, capacity));
	close(fd);
	return length < 0 ? length : convert((const char *)records, length, request, capacity, is_hashed);
}
