/* The files and directories that the host has open. */
#define _GNU_SOURCE
#include "handles.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "changes.h"
#include "entries.h"
#include "names.h"
#include "retries.h"

/* The host's kernel takes care of the other flags. */
enum { PASSED_FLAGS = O_WRONLY | O_RDWR | O_TRUNC | O_APPEND | O_SYNC | O_NOATIME };

static struct handle handles[MAX_HANDLES];
static uint16_t free_ids[MAX_HANDLES];
static unsigned free_count, next_id;

struct handle *handle_of(const struct node *node, uint64_t id)
{
	return id < MAX_HANDLES && handles[id].node == node ? &handles[id] : NULL;
}

unsigned handles_count_mappable(uint32_t job)
{
	unsigned count = 0;
	for (unsigned id = 0; id < next_id; id++)
		count += handles[id].is_mappable && handles[id].job == job;
	return count;
}

static int is_full(void)
{
	return free_count == 0 && next_id == MAX_HANDLES;
}

/* The kernel splits a write that goes through its cache, and another member's append could fall between the parts. */
static int add_handle(const struct request *request, int fd, uint32_t flags, struct fuse_open_out *out)
{
	struct node *node = request->subject;
	unsigned id = free_count > 0 ? free_ids[--free_count] : next_id++;
	handles[id] =
		(struct handle){ node, fd, (flags & O_APPEND) != 0, (flags & O_RDWR) != 0, request->head->gid, 0 };
	node->handle_count++;
	node_touch(node);
	*out = (struct fuse_open_out){ .fh = id, .open_flags = flags & O_APPEND ? FOPEN_DIRECT_IO : 0 };
	if (!(flags & O_APPEND) && changes_keep_contents(node))
		out->open_flags = FOPEN_KEEP_CACHE;
	return sizeof *out;
}

void handle_close(struct handle *handle)
{
	struct node *node = handle->node;
	close(handle->fd);
	*handle = (struct handle){ 0 };
	free_ids[free_count++] = (uint16_t)(handle - handles);
	node->handle_count--;
	node_touch(node);
	changes_read(node);
	node_forget(node, 0);
}

int reopen_node(struct node *node, int flags)
{
	errno = EACCES;
	if ((!S_ISREG(node->identity.type) && !S_ISDIR(node->identity.type)) || node_fd(node) < 0)
		return -1;
	return open(FD_PATH(node->fd), flags | O_LARGEFILE | O_CLOEXEC);
}

int handle_duplicate(struct node *node, uint64_t id)
{
	const struct handle *handle = handle_of(node, id);
	if (handle != NULL)
		return fcntl(handle->fd, F_DUPFD_CLOEXEC, 0);
	node->is_precious = 1;
	return reopen_node(node, O_RDONLY);
}

/* The reply is ordered, so that the task sees every change to the file that was made at home before the open. */
int handles_open(struct request *request)
{
	uint32_t flags = ((const struct fuse_open_in *)request->body)->flags;
	struct node *node = request->node;
	struct fuse_attr attributes;
	changes_check_names(node);
	if (retries_begin(request->head->pid, node->is_displaced))
		return -ESTALE;
	if (is_full())
		return -ENFILE;
	if ((flags & OPEN_FOR_EXEC) && access(FD_PATH(request->fd), X_OK) < 0)
		return -errno;
	int fd = reopen_node(node, (int)flags & PASSED_FLAGS);
	/* An overlay on the host adds O_NOATIME, which needs ownership. The host has checked a task's own flag. */
	if (fd < 0 && errno == EPERM && (flags & O_NOATIME))
		fd = reopen_node(node, (int)flags & PASSED_FLAGS & ~O_NOATIME);
	if (fd < 0)
		return -errno;
	changes_read(flags & O_TRUNC ? node : NULL);
	if (!(flags & O_TRUNC))
		changes_check(node, 0);
	if (node->rights == 0)
		changes_describe(node, &attributes);
	request->ticket.flags |= FLAG_ORDERED;
	return add_handle(request, fd, flags, request->out);
}

static int answer_with_handle(struct request *request, int fd, uint32_t flags)
{
	if (fd < 0)
		return -errno;
	changes_read(request->node);
	int length = entries_answer(request, open(FD_PATH(fd), O_PATH | O_CLOEXEC));
	if (length < 0) {
		close(fd);
		return length;
	}
	return length + add_handle(request, fd, flags, (void *)((char *)request->out + length));
}

/* Opens a file that someone else has created since the host's lookup. The kernel retries for anything but a file. */
static int open_existing(const struct request *request, int flags)
{
	struct file_state state;
	int path = openat(request->fd, request->name, O_PATH | O_NOFOLLOW | O_CLOEXEC), fd = -1;
	if (path < 0)
		return -1;
	int is_file = file_state_at(path, "", &state) == 0 && S_ISREG(state.identity.type);
	if (is_file)
		fd = open(FD_PATH(path), flags);
	int error = is_file ? errno : ESTALE;
	close(path);
	errno = error;
	return fd;
}

int handles_create(struct request *request)
{
	enum { MAX_ATTEMPTS = 100 };
	const struct fuse_create_in *in = request->body;
	int flags = ((int)in->flags & PASSED_FLAGS) | O_LARGEFILE | O_CLOEXEC, fd = -1;
	if (is_full())
		return -ENFILE;
	retries_end(request->head->pid);
	name_drop(name_find(request->node, request->name));
	umask(in->umask);
	/* Without O_EXCL this could open a FIFO or a device. */
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
		fd = openat(request->fd, request->name, flags | O_CREAT | O_EXCL, in->mode);
		if (fd >= 0 || errno != EEXIST || (in->flags & O_EXCL))
			break;
		if ((fd = open_existing(request, flags)) >= 0 || errno != ENOENT)
			break;
	}
	return answer_with_handle(request, fd, in->flags);
}

int handles_create_unnamed(struct request *request)
{
	const struct fuse_create_in *in = request->body;
	int flags = ((int)in->flags & (PASSED_FLAGS | O_EXCL)) | O_TMPFILE | O_LARGEFILE | O_CLOEXEC;
	if (is_full())
		return -ENFILE;
	umask(in->umask);
	return answer_with_handle(request, openat(request->fd, ".", flags, in->mode), in->flags);
}
