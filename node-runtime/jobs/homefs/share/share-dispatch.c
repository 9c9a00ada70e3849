/* Applies the rules of shared directories to a call of /mfs, and runs the server's operation for it. */
#define _GNU_SOURCE
#include "share-dispatch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../process.h"
#include "../server/attributes.h"
#include "../server/contents.h"
#include "../server/entries.h"
#include "../server/handles.h"
#include "../server/locks.h"
#include "../server/writes.h"
#include "listing.h"
#include "share-nodes.h"
#include "share-protection.h"
#include "share-view.h"
#include "shares.h"

enum { MAX_FILES = 4096, NO_REPLACE = 1, WRITING_FLAGS = O_WRONLY | O_RDWR | O_TRUNC };

/* An open file. A directory above the shares has a path instead of a node. */
static struct file {
	uint64_t handle, server_handle;
	struct node *node;
	int is_writable;
	char *path;
	struct listing listing;
} files[MAX_FILES];
static size_t file_count;

struct task {
	struct share_call call;
	struct fuse_in_header head;
	struct request request;
	const char *path;
};

static int run(struct task *task, operation *operation, struct node *node)
{
	if (node == NULL)
		return -errno;
	task->head.nodeid = node_id(node);
	task->request.node = task->request.subject = node;
	task->request.fd = node->fd;
	return operation(&task->request);
}

static int is_writable(const char *path)
{
	const struct share *share = share_of(path);
	return share != NULL && share->is_writable;
}

static int describe(const struct task *task, const struct file *file)
{
	return file->node == NULL ? view_above_shares(file->path, task->request.out)
	                          : view_node(file->node, task->request.out);
}

/* The calls that take either a handle or a path. */
static int inspect(struct task *task, const struct file *file)
{
	struct share_call *call = &task->call;
	int changes = call->opcode == FUSE_SETATTR || (call->opcode == FUSE_ACCESS && (call->body.access.mask & W_OK));
	if (changes && !file->is_writable)
		return -EROFS;
	if (call->opcode == FUSE_ACCESS)
		return file->node == NULL ? 0 : run(task, attributes_access, file->node);
	if (call->opcode == FUSE_STATFS && file->node != NULL)
		return run(task, attributes_of_volume, file->node);
	if (call->opcode == FUSE_STATFS) {
		*(struct fuse_kstatfs *)task->request.out = (struct fuse_kstatfs){ .bsize = 4096, .namelen = NAME_MAX };
		return sizeof(struct fuse_kstatfs);
	}
	if (call->opcode == FUSE_READLINK && file->node != NULL)
		return !call->is_deliberate && is_planted(file->node->fd, task->path)
		               ? -EACCES
		               : run(task, attributes_read_link, file->node);
	int result = changes ? view_translate_change(file->node, &call->body.change) : 0;
	call->body.change.fh = file->server_handle;
	if (changes && result == 0)
		result = run(task, attributes_set, file->node);
	return result < 0 ? result : describe(task, file);
}

static int inspect_path(struct task *task)
{
	struct file file = { .server_handle = UINT64_MAX, .path = (char *)task->path };
	if (!is_above_shares(task->path) && (file.node = share_node_at(task->path, task->call.inode)) == NULL)
		return -errno;
	file.is_writable = file.node != NULL && is_writable(task->path);
	if (task->call.opcode == FUSE_LOOKUP && file.node != NULL && !S_ISDIR(file.node->identity.type))
		share_node_keep(file.node, task->path);
	return inspect(task, &file);
}

static int open_existing(struct task *task, struct file *file)
{
	uint32_t flags = task->call.body.create.flags;
	struct node *node = share_node_at(task->path, task->call.inode);
	if (node == NULL)
		return -errno;
	if (node->identity.type != (task->call.opcode == FUSE_OPENDIR ? S_IFDIR : S_IFREG))
		return -ESTALE;
	if ((flags & WRITING_FLAGS) && !task->call.is_deliberate && is_planted(node->fd, task->path))
		return -EACCES;
	int result = run(task, handles_open, file->node = node);
	file->server_handle = ((const struct fuse_open_out *)task->request.out)->fh;
	return result;
}

/* Another user may have planted an existing file, so open_existing checks that file before it is opened. */
static int create(struct task *task, struct file *file)
{
	struct fuse_create_in *in = &task->call.body.create;
	int is_exclusive = (in->flags & O_EXCL) != 0;
	in->flags |= O_EXCL;
	in->mode &= 01777;
	int result = run(task, handles_create, share_node_of(open_parent(task->path, &task->request.name)));
	if (result < 0)
		return result == -EEXIST && !is_exclusive ? open_existing(task, file) : result;
	file->node = share_node_hold(task->request.subject);
	file->server_handle = ((const struct fuse_open_out *)((struct fuse_entry_out *)task->request.out + 1))->fh;
	return result;
}

static int open_file(struct task *task)
{
	const struct share_call *call = &task->call;
	struct file file = { .handle = call->handle, .is_writable = is_writable(task->path) };
	if (file_count == MAX_FILES)
		return -ENFILE;
	if (!file.is_writable && (call->opcode == FUSE_CREATE || (call->body.create.flags & WRITING_FLAGS)))
		return -EROFS;
	int result;
	if (is_above_shares(task->path))
		result = (file.path = strdup(task->path)) == NULL ? -ENOMEM : 0;
	else
		result = call->opcode == FUSE_CREATE ? create(task, &file) : open_existing(task, &file);
	if (result < 0)
		return result;
	files[file_count] = file;
	return describe(task, &files[file_count++]);
}

static int close_file(struct task *task, struct file *file)
{
	if (file->node != NULL)
		run(task, locks_release, file->node);
	free(file->path);
	listing_clear(&file->listing);
	*file = files[--file_count];
	return 0;
}

static int list(const struct task *task, struct file *file)
{
	const struct fuse_read_in *in = &task->call.body.read;
	int is_start = in->offset == 0 || file->listing.count == 0;
	int result = is_start ? listing_read(&file->listing, file->node, file->path) : 0;
	size_t capacity = in->size < MAX_REPLY ? in->size : MAX_REPLY;
	return result < 0 ? result : listing_format(&file->listing, in->offset, task->request.out, capacity);
}

static int use_file(struct task *task, struct file *file)
{
	static operation *const operations[] = {
		[FUSE_READ] = contents_read,     [FUSE_WRITE] = writes_store, [FUSE_FSYNC] = contents_sync,
		[FUSE_FSYNCDIR] = contents_sync, [FUSE_FLUSH] = locks_flush,  [FUSE_GETLK] = locks_test,
		[FUSE_SETLK] = locks_set,        [FUSE_SETLKW] = locks_set,
	};
	uint32_t opcode = task->call.opcode;
	if (opcode == FUSE_GETATTR || opcode == FUSE_SETATTR)
		return inspect(task, file);
	task->call.body.fh = file->server_handle;
	if (opcode == FUSE_RELEASE)
		return close_file(task, file);
	if (opcode == FUSE_READDIR)
		return list(task, file);
	if (opcode == FUSE_WRITE)
		task->call.body.write.write_flags = 0;
	if (opcode >= sizeof operations / sizeof operations[0] || operations[opcode] == NULL)
		return -EINVAL;
	return file->node == NULL ? 0 : run(task, operations[opcode], file->node);
}

/*
 * Both paths must be in one share, or a link could make a file of a read-only share writable. A new name for a
 * directory above that share would do the same.
 */
static int link_or_rename(struct task *task, struct node *parent)
{
	const char *other_path = task->request.data;
	if (share_of(task->path) != share_of(other_path))
		return -EXDEV;
	struct node *other = share_node_of(open_parent(other_path, &task->request.second));
	if (other == NULL)
		return -errno;
	if (task->call.opcode == FUSE_LINK) {
		struct node *old = share_node_at(other_path, 0);
		if (old == NULL || !may_link(old->fd))
			return old == NULL ? -errno : -EPERM;
		task->call.body.link.oldnodeid = node_id(old);
		return run(task, entries_link, parent);
	}
	if (contains_share(task->path) || contains_share(other_path))
		return -EBUSY;
	task->call.body.rename.newdir = node_id(other);
	task->call.body.rename.flags &= NO_REPLACE;
	return run(task, entries_rename, parent);
}

static int change_directory(struct task *task)
{
	uint32_t opcode = task->call.opcode;
	struct node *parent = share_node_of(open_parent(task->path, &task->request.name));
	if (parent == NULL)
		return -errno;
	task->request.second = task->request.data;
	int result = opcode == FUSE_MKDIR                            ? run(task, entries_make_directory, parent)
	             : opcode == FUSE_SYMLINK                        ? run(task, entries_symlink, parent)
	             : opcode == FUSE_UNLINK || opcode == FUSE_RMDIR ? run(task, entries_remove, parent)
	                                                             : link_or_rename(task, parent);
	return result <= 0 ? result : view_node(share_node_hold(task->request.subject), task->request.out);
}

static int execute(struct task *task)
{
	switch (task->call.opcode) {
	case FUSE_OPEN:
	case FUSE_OPENDIR:
	case FUSE_CREATE:
		return open_file(task);
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_LINK:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
	case FUSE_RENAME:
	case FUSE_RENAME2:
		return change_directory(task);
	case FUSE_INTERRUPT:
		locks_interrupt(&task->request);
		return 0;
	default:
		break;
	}
	if (task->call.handle == 0)
		return inspect_path(task);
	for (size_t i = 0; i < file_count; i++)
		if (files[i].handle == task->call.handle)
			return use_file(task, &files[i]);
	return -ESTALE;
}

void share_dispatch(const struct frame *frame, const void *payload)
{
	static uint64_t out[MAX_REPLY / sizeof(uint64_t)];
	const char *path = (const char *)payload + sizeof(struct share_call),
		   *end = (const char *)payload + frame->length;
	/* The call ends with another NUL, so that its data can be read as a string. */
	if (frame->length < sizeof(struct share_call) + 2 || end[-1] != 0 || strlen(path) >= PATH_MAX ||
	    path + strlen(path) == end - 1)
		die("the caller has sent an invalid frame");
	const char *data = path + strlen(path) + 1;
	struct task task = { .call = *(const struct share_call *)payload, .path = path };
	task.head.opcode = task.call.opcode;
	task.request =
		(struct request){ .ticket.unique = task.call.unique, .head = &task.head, .body = &task.call.body };
	task.request.data = data;
	task.request.data_length = (size_t)(end - 1 - data);
	task.request.out = out;
	int result = execute(&task);
	if (result != NO_REPLY)
		reply(&task.request.ticket, NULL, result, out);
	share_nodes_release();
}
