/* The operations that look up, create, rename and remove names. None of them follows a symbolic link. */
#define _GNU_SOURCE
#include "entries.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "changes.h"
#include "names.h"
#include "native/clock.h"
#include "retries.h"

enum { EXCHANGE = 2, NO_REPLACE = 1 };

/* Records the request's name, and returns for how many seconds the host may cache it. */
static uint64_t lease_name(const struct request *request, struct node *node)
{
	struct name *name = request->name == NULL ? NULL : name_set(request->node, request->name, node);
	if (name == NULL)
		return 0;
	name->looked_up_at = monotonic_ms();
	return changes_lease(node, request->node);
}

int entries_answer(struct request *request, int fd)
{
	struct fuse_entry_out *out = request->out;
	struct node *node = fd < 0 ? NULL : node_adopt(request->node, fd);
	if (node == NULL)
		return -errno;
	*out = (struct fuse_entry_out){ .nodeid = node_id(node), .generation = node->generation };
	out->entry_valid = lease_name(request, node);
	/* The host's kernel takes the attributes of a known node too, and must then hear of a change that they show. */
	if (node->lookups > 1 && !node->is_watched)
		changes_check(node, 0);
	if (changes_describe(node, &out->attr) < 0) {
		int error = errno;
		node_forget(node, 1);
		return -error;
	}
	out->attr_valid = changes_lease(node, NULL);
	node->is_displaced = 0;
	node->looked_up_at = node->lookups == 1 ? monotonic_ms() : node->looked_up_at;
	request->subject = node;
	return sizeof *out;
}

static int answer_with_name(struct request *request)
{
	return entries_answer(request, openat(request->fd, request->name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
}

/* The host caches a missing name only in a system directory. Elsewhere a job may be waiting for the file. */
int entries_look_up(struct request *request)
{
	struct fuse_attr attributes;
	struct node *directory = request->node;
	int result = answer_with_name(request);
	if (result >= 0)
		return result;
	retries_end(request->head->pid);
	name_drop(name_find(directory, request->name));
	if (directory->rights == 0)
		changes_describe(directory, &attributes);
	if (result != -ENOENT || !(directory->rights & RIGHT_SYSTEM))
		return result;
	*(struct fuse_entry_out *)request->out = (struct fuse_entry_out){ .entry_valid = lease_name(request, NULL) };
	return sizeof(struct fuse_entry_out);
}

static int answer_if_made(struct request *request, int status)
{
	if (status < 0)
		return -errno;
	name_drop(name_find(request->node, request->name));
	changes_read(request->node);
	return answer_with_name(request);
}

int entries_symlink(struct request *request)
{
	return answer_if_made(request, symlinkat(request->second, request->fd, request->name));
}

int entries_make_node(struct request *request)
{
	const struct fuse_mknod_in *in = request->body;
	if (!S_ISREG(in->mode) && !S_ISFIFO(in->mode) && !S_ISSOCK(in->mode))
		return -EPERM;
	umask(in->umask);
	return answer_if_made(request, mknodat(request->fd, request->name, in->mode, 0));
}

int entries_make_directory(struct request *request)
{
	const struct fuse_mkdir_in *in = request->body;
	umask(in->umask);
	return answer_if_made(request, mkdirat(request->fd, request->name, in->mode));
}

static int fd_of(const struct request *request, uint64_t id, struct node **node)
{
	*node = node_at(request->ticket.volume, id);
	errno = ESTALE;
	return *node == NULL ? -1 : node_fd(*node);
}

int entries_link(struct request *request)
{
	struct node *old;
	int fd = fd_of(request, ((const struct fuse_link_in *)request->body)->oldnodeid, &old);
	/* This follows the link in /proc to the file itself, and no further. */
	int status = fd < 0 ? -1 : linkat(AT_FDCWD, FD_PATH(fd), request->fd, request->name, AT_SYMLINK_FOLLOW);
	return answer_if_made(request, status);
}

/* Returns the node that the host knows by this name. It is opened, because the host may use it after the name is gone.
 */
static struct node *open_named(const struct node *directory, const char *text)
{
	const struct name *name = name_find(directory, text);
	if (name == NULL || name->node == NULL)
		return NULL;
	node_fd(name->node);
	name->node->looked_up_at = 0;
	return name->node;
}

int entries_remove(struct request *request)
{
	open_named(request->node, request->name);
	if (unlinkat(request->fd, request->name, request->head->opcode == FUSE_RMDIR ? AT_REMOVEDIR : 0) < 0)
		return -errno;
	name_drop(name_find(request->node, request->name));
	changes_read(request->node);
	return 0;
}

/* The kernel moves its cached name. If the server no longer knows that name, it is outdated at its new place too. */
static void record_moved(struct node *directory, const char *text, struct node *node)
{
	if (node == NULL || name_set(directory, text, node) == NULL)
		changes_invalidate_name(directory, text);
	else
		changes_lease(node, directory);
}

int entries_rename(struct request *request)
{
	const struct fuse_rename2_in *in = request->body;
	uint32_t flags = request->head->opcode == FUSE_RENAME2 ? in->flags : 0;
	struct node *directory;
	int fd = fd_of(request, ((const struct fuse_rename_in *)request->body)->newdir, &directory);
	if (fd < 0)
		return -errno;
	if (flags & ~(uint32_t)(EXCHANGE | NO_REPLACE))
		return -EINVAL;
	struct node *moved = open_named(request->node, request->name), *other = open_named(directory, request->second);
	if (syscall(SYS_renameat2, request->fd, request->name, fd, request->second, flags) < 0)
		return -errno;
	if (flags & EXCHANGE)
		record_moved(request->node, request->name, other);
	else
		name_drop(name_find(request->node, request->name));
	record_moved(directory, request->second, moved);
	changes_read(request->node);
	return 0;
}
