/* The operations on the contents of open files and directories. */
#define _GNU_SOURCE
#include "contents.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "changes.h"
#include "handles.h"
#include "jobs.h"
#include "wire.h"
#include "workers.h"

/* A record of getdents64(2). */
struct directory_record {
	uint64_t inode, next;
	uint16_t length;
	uint8_t type;
	char name[];
};

int contents_read(struct request *request)
{
	const struct fuse_read_in *in = request->body;
	if (in->size > MAX_DATA)
		return -EINVAL;
	int fd = handle_duplicate(request->node, in->fh);
	if (fd < 0)
		return -errno;
	changes_note_contents(request->node);
	return workers_add(&request->ticket, (struct work){ WORK_READ, fd, in->size, in->offset });
}

int contents_sync(struct request *request)
{
	const struct fuse_fsync_in *in = request->body;
	const struct handle *handle = handle_of(request->node, in->fh);
	if (handle != NULL && handle->error != 0)
		return -handle->error;
	int fd = handle_duplicate(request->node, in->fh);
	struct work work = { in->fsync_flags & FUSE_FSYNC_FDATASYNC ? WORK_SYNC_DATA : WORK_SYNC, fd, 0, 0 };
	return fd < 0 ? -errno : workers_add(&request->ticket, work);
}

/* Converts as many records as fit. The kernel asks again from the offset of the last one. */
static int convert_records(const char *records, int length, const struct request *request, size_t capacity)
{
	size_t used = 0;
	for (const char *at = records; at < records + length;) {
		const struct directory_record *record = (const void *)at;
		struct fuse_dirent *entry = (void *)((char *)request->out + used);
		size_t name_length = strlen(record->name), bytes = FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET + name_length);
		if (used + bytes > capacity)
			break;
		memset(entry, 0, bytes);
		entry->ino = record->inode ^ node_inode_mask(request->node);
		entry->off = record->next;
		entry->namelen = (uint32_t)name_length;
		entry->type = record->type;
		memcpy(entry->name, record->name, name_length);
		used += bytes;
		at += record->length;
	}
	return (int)used;
}

int contents_list(struct request *request)
{
	static uint64_t records[MAX_REPLY / sizeof(uint64_t)];
	const struct fuse_read_in *in = request->body;
	size_t capacity = in->size < MAX_REPLY ? in->size : MAX_REPLY;
	int fd = handle_duplicate(request->node, in->fh);
	if (fd < 0)
		return -errno;
	int length = lseek(fd, (off_t)in->offset, SEEK_SET) < 0
	                     ? -errno
	                     : checked(syscall(SYS_getdents64, fd, records, capacity));
	close(fd);
	return length < 0 ? length : convert_records((const char *)records, length, request, capacity);
}

/* Returns the number of bytes written. If that is too few, errno says why. */
static size_t write_data(struct handle *handle, const struct fuse_write_in *in, const char *data)
{
	/* A program can change O_APPEND at any time. The pages of a mapping always go to their own offsets. */
	int appends = (in->flags & O_APPEND) && !(in->write_flags & FUSE_WRITE_CACHE);
	if (appends != handle->appends && fcntl(handle->fd, F_SETFL, appends ? O_APPEND : 0) < 0)
		return 0;
	handle->appends = appends;
	size_t done = 0;
	for (ssize_t count = 1; done < in->size && count > 0; done += count > 0 ? (size_t)count : 0) {
		errno = EIO;
		count = pwrite(handle->fd, data + done, in->size - done, (off_t)(in->offset + done));
	}
	return done;
}

static void report_unsaved(const struct request *request, struct handle *handle, int error)
{
	const struct fuse_write_in *in = request->body;
	struct frame frame = { .type = FRAME_UNSAVED, .volume = request->ticket.volume, .handle = (uint32_t)in->fh };
	handle->error = error;
	jobs_note_unsaved(handle, error);
	wire_send(frame, NULL, 0, NULL, 0);
}

int contents_write(struct request *request)
{
	const struct fuse_write_in *in = request->body;
	struct handle *handle = handle_of(request->node, in->fh);
	if (handle == NULL || in->size > request->data_length)
		return -EBADF;
	/* Nothing is written after a gap. */
	if (handle->error != 0)
		return -handle->error;
	size_t done = write_data(handle, in, request->data);
	int error = done < in->size ? errno : 0;
	int is_late = (request->ticket.flags & FLAG_ANSWERED) || (in->write_flags & FUSE_WRITE_CACHE);
	changes_note_contents(request->node);
	changes_read(request->node);
	if (error != 0 && is_late)
		report_unsaved(request, handle, error);
	if (error != 0 && (is_late || done == 0))
		return -error;
	*(struct fuse_write_out *)request->out = (struct fuse_write_out){ .size = (uint32_t)done };
	return sizeof(struct fuse_write_out);
}

int contents_allocate(struct request *request)
{
	const struct fuse_fallocate_in *in = request->body;
	const struct handle *handle = handle_of(request->node, in->fh);
	if (handle == NULL)
		return -EBADF;
	int result = checked(fallocate(handle->fd, (int)in->mode, (off_t)in->offset, (off_t)in->length));
	changes_read(request->node);
	return result;
}

/* The kernel asks only for SEEK_DATA and SEEK_HOLE. */
int contents_seek(struct request *request)
{
	const struct fuse_lseek_in *in = request->body;
	int fd = handle_duplicate(request->node, in->fh);
	if (fd < 0)
		return -errno;
	off_t offset = lseek(fd, (off_t)in->offset, (int)in->whence);
	int result = offset < 0 ? -errno : (int)sizeof(struct fuse_lseek_out);
	close(fd);
	((struct fuse_lseek_out *)request->out)->offset = (uint64_t)offset;
	return result;
}
