/* Executes requests on shared files. Every request is untrusted. */
#define _GNU_SOURCE
#include "operations.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "attributes.h"
#include "listing.h"
#include "protection.h"
#include "shares.h"

enum { MAX_FILES = 4096 };
/* RWF_APPEND and RENAME_NOREPLACE, which not every C library has. */
enum { WRITE_APPEND = 0x10, NO_REPLACE = 1 };

/* An open file. A directory above the shares has a path instead of a descriptor. */
struct file {
	uint64_t handle;
	int fd, is_writable;
	char *path;
	struct listing listing;
};

static struct file files[MAX_FILES];
static size_t file_count;

static int or_errno(long result)
{
	return result < 0 ? -errno : (int)result;
}

/* Closes the descriptor and passes the result on. */
static int closing(int fd, int result)
{
	close(fd);
	return result;
}

static struct file *file_of(uint64_t handle)
{
	for (size_t i = 0; i < file_count; i++)
		if (files[i].handle == handle)
			return &files[i];
	return NULL;
}

static int close_file(struct file *file)
{
	close(file->fd);
	free(file->path);
	listing_clear(&file->listing);
	*file = files[--file_count];
	return 0;
}

static int is_writable(const char *path)
{
	const struct share *share = share_of(path);
	return share != NULL && share->is_writable;
}

/* Outputs the attributes of `fd` or, if that is -1, of the directory above the shares. */
static int describe(const struct task *task, int fd, const char *path)
{
	if (fd < 0)
		attributes_above(path, task->output);
	int result = fd < 0 ? 0 : attributes_of(fd, task->output);
	return result < 0 ? result : (int)sizeof(struct fuse_attr);
}

static int describe_space(const struct task *task, int fd)
{
	struct statfs space = { .f_bsize = 4096, .f_frsize = 4096, .f_namelen = NAME_MAX };
	if (fd >= 0 && fstatfs(fd, &space) < 0)
		return -errno;
	*(struct fuse_kstatfs *)task->output = (struct fuse_kstatfs){
		.blocks = space.f_blocks,
		.bfree = space.f_bfree,
		.bavail = space.f_bavail,
		.files = space.f_files,
		.ffree = space.f_ffree,
		.bsize = (uint32_t)space.f_bsize,
		.namelen = (uint32_t)space.f_namelen,
		.frsize = (uint32_t)space.f_frsize,
	};
	return sizeof(struct fuse_kstatfs);
}

/* The operations that take either a handle or a path. */
static int inspect(const struct task *task, const struct file *file)
{
	struct fuse_setattr_in change;
	const struct request *request = task->request;
	int result = describe(task, file->fd, file->path);
	if (result < 0 || request->operation == MFS_STAT)
		return result;
	if (request->operation == MFS_STATFS)
		return describe_space(task, file->fd);
	if (request->operation == MFS_READLINK && !request->is_deliberate && is_planted(file->fd, task->path))
		return -EACCES;
	if (request->operation == MFS_READLINK)
		return or_errno(readlinkat(file->fd, "", task->output, PATH_MAX - 1));
	if (!file->is_writable && (request->operation == MFS_SETATTR || (request->mode & W_OK)))
		return -EROFS;
	if (request->operation == MFS_ACCESS)
		return file->fd < 0 ? 0 : or_errno(access(path_of_fd(file->fd), (int)request->mode));
	if (task->length != sizeof change)
		return -EINVAL;
	memcpy(&change, task->data, sizeof change);
	result = attributes_set(file->fd, &change);
	return result < 0 ? result : describe(task, file->fd, NULL);
}

static int inspect_path(const struct task *task)
{
	if (is_above_shares(task->path))
		return inspect(task, &(struct file){ .fd = -1, .path = (char *)task->path });
	int fd = open_shared(task->path);
	return fd < 0 ? fd : closing(fd, inspect(task, &(struct file){ .fd = fd, .is_writable = is_writable(task->path) }));
}

/* The type is checked before the file is opened, because opening a device or a FIFO has effects. */
static int open_existing(const struct task *task, int flags)
{
	struct fuse_attr attributes;
	int fd = open_shared(task->path);
	if (fd < 0)
		return fd;
	int result = attributes_of(fd, &attributes);
	if (result < 0)
		return closing(fd, result);
	uint64_t expected = task->request->offset;
	if (flags & O_DIRECTORY ? !S_ISDIR(attributes.mode) : !S_ISREG(attributes.mode))
		return closing(fd, -ESTALE);
	if (expected != 0 && expected != attributes.ino)
		return closing(fd, -ESTALE);
	if ((flags & (O_WRONLY | O_RDWR | O_TRUNC)) && !task->request->is_deliberate && is_planted(fd, task->path))
		return closing(fd, -EACCES);
	return closing(fd, or_errno(open(path_of_fd(fd), flags)));
}

static int create(const struct task *task, int flags)
{
	const char *name;
	int parent = open_parent(task->path, &name);
	if (parent < 0)
		return parent;
	int fd = closing(parent, or_errno(openat(parent, name, flags | O_CREAT | O_EXCL, task->request->mode & 01777)));
	return fd == -EEXIST && !(task->request->flags & O_EXCL) ? open_existing(task, flags) : fd;
}

static int open_file(const struct task *task)
{
	const struct request *request = task->request;
	struct file file = { .handle = request->handle, .fd = -1, .is_writable = is_writable(task->path) };
	int flags = (int)request->flags & (O_RDONLY | O_WRONLY | O_RDWR | O_TRUNC | O_SYNC | O_DIRECTORY);
	if (file_count == MAX_FILES)
		return -ENFILE;
	if (!file.is_writable && (request->flags & (O_WRONLY | O_RDWR | O_TRUNC | O_CREAT)))
		return -EROFS;
	if (is_above_shares(task->path) && (file.path = strdup(task->path)) == NULL)
		return -ENOMEM;
	if (file.path == NULL)
		file.fd = request->flags & O_CREAT ? create(task, flags & ~O_DIRECTORY) : open_existing(task, flags);
	if (file.path == NULL && file.fd < 0)
		return file.fd;
	files[file_count++] = file;
	return describe(task, file.fd, file.path);
}

static int write_file(const struct task *task, int fd)
{
	struct iovec data = { (void *)task->data, task->length };
	int flags = task->request->flags & O_APPEND ? WRITE_APPEND : 0;
	int count = or_errno(syscall(SYS_pwritev2, fd, &data, 1L, (long)task->request->offset, 0L, (long)flags));
	*(struct fuse_write_out *)task->output = (struct fuse_write_out){ .size = (uint32_t)count };
	return count < 0 ? count : (int)sizeof(struct fuse_write_out);
}

static int use_file(const struct task *task, struct file *file)
{
	const struct request *request = task->request;
	size_t size = request->size < MAX_DATA ? request->size : MAX_DATA;
	int result = 0;
	switch (request->operation) {
	case MFS_CLOSE:
		return close_file(file);
	case MFS_READ:
		return or_errno(pread(file->fd, task->output, size, (off_t)request->offset));
	case MFS_WRITE:
		return write_file(task, file->fd);
	case MFS_SYNC:
		return file->fd < 0 ? 0 : or_errno(fsync(file->fd));
	case MFS_LIST:
		if (request->offset == 0 || file->listing.count == 0)
			result = listing_read(&file->listing, file->fd, file->path);
		return result < 0 ? result : listing_format(&file->listing, request->offset, task->output, size);
	case MFS_STAT:
	case MFS_SETATTR:
		return inspect(task, file);
	default:
		return -EINVAL;
	}
}

/*
 * Both paths must be in one share, or a link could make a file of a read-only share writable. A new name for a directory
 * above that share would do the same.
 */
static int link_or_rename(const struct task *task, int parent, const char *name)
{
	const char *other_name;
	if (share_of(task->path) != share_of(task->data))
		return -EXDEV;
	if (task->request->operation == MFS_RENAME && (contains_share(task->path) || contains_share(task->data)))
		return -EBUSY;
	int other = open_parent(task->data, &other_name);
	if (other < 0)
		return other;
	if (task->request->operation == MFS_LINK)
		return closing(other, may_link(other, other_name) ? or_errno(linkat(other, other_name, parent, name, 0)) : -EPERM);
	long flags = task->request->flags & NO_REPLACE;
	return closing(other, or_errno(syscall(SYS_renameat2, parent, name, other, other_name, flags)));
}

static int change_directory(const struct task *task)
{
	const struct request *request = task->request;
	const char *name;
	int parent = open_parent(task->path, &name), result;
	if (parent < 0)
		return parent;
	if (request->operation == MFS_MKDIR)
		result = or_errno(mkdirat(parent, name, request->mode & 07777));
	else if (request->operation == MFS_SYMLINK)
		result = or_errno(symlinkat(task->data, parent, name));
	else if (request->operation == MFS_UNLINK)
		result = or_errno(unlinkat(parent, name, (int)request->flags & AT_REMOVEDIR));
	else
		result = link_or_rename(task, parent, name);
	if (result < 0 || request->operation == MFS_UNLINK || request->operation == MFS_RENAME)
		return closing(parent, result);
	int fd = closing(parent, or_errno(openat(parent, name, O_PATH | O_NOFOLLOW)));
	return fd < 0 ? fd : closing(fd, describe(task, fd, NULL));
}

int execute(const struct task *task)
{
	const struct request *request = task->request;
	struct file *file = file_of(request->handle);
	if (request->operation == MFS_OPEN) {
		if (file != NULL)
			close_file(file);
		return open_file(task);
	}
	if (request->handle != 0)
		return file == NULL ? -ESTALE : use_file(task, file);
	if (request->operation >= MFS_STAT && request->operation <= MFS_STATFS)
		return inspect_path(task);
	return request->operation >= MFS_MKDIR && request->operation <= MFS_RENAME ? change_directory(task) : -EINVAL;
}
