/* The system calls that the client makes on its own mounts, for the updates that FUSE has no notification for. */
#define _GNU_SOURCE
#include "own-calls.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <linux/stat.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../process.h"
#include "native/share-calls.h"

/* A flag of close_range(2). */
enum { UNSHARE_FIRST = 2 };
/* No file at home has so long a name. */
enum { ALIAS_LENGTH = 256, ALIAS_BYTES = 16 + ALIAS_LENGTH };
enum { MAX_ATTEMPTS = 3, MAX_SIZE_CHECKS = 100 };
enum purpose { WALKING, RESIZING, CHECKING_SIZE, DROPPING_ALIAS, RENAMING, FLUSHING };

static struct caller {
	/* `slot` is the node of the alias, and `queue` is that of a FRAME_FLUSH. */
	_Atomic uint32_t tid, purpose, slot, queue;
	/* Its last change of attributes. Only the event loop uses it. */
	uint64_t unique;
} callers[MAX_CALLERS];
static _Atomic unsigned caller_count;
static _Thread_local struct caller *own;

/* The thread waits for the client itself. If it kept /dev/fuse open, the end of the client would not release it. */
void own_calls_enter(void)
{
	own = &callers[caller_count++];
	own->tid = (uint32_t)syscall(SYS_gettid);
	if (syscall(CLOSE_RANGE, STDERR_FILENO + 1, ~0U, UNSHARE_FIRST) < 0)
		die("cannot close the descriptors of a thread: %s", strerror(errno));
}

/* The thread reaches a node by an alias, whose lookup own_calls_adapt redirects. */
static void name_alias(const struct frame *frame, char path[ALIAS_BYTES])
{
	int is_root = slot_id(frame->node) == FUSE_ROOT_ID;
	snprintf(path, ALIAS_BYTES, is_root ? "%u" : "%u/%0*d", frame->volume, ALIAS_LENGTH, (int)(own - callers));
	own->slot = frame->node;
}

static void drop_alias(const char *path)
{
	own->purpose = DROPPING_ALIAS;
	if (strchr(path, '/') != NULL)
		faccessat(AT_FDCWD, path, F_OK, 0);
}

/*
 * The kernel stores a size only from the reply to a change of attributes, or from one that nothing has overtaken.
 * This chown changes nothing.
 */
static void resize(const struct frame *frame)
{
	char path[ALIAS_BYTES];
	name_alias(frame, path);
	own->purpose = RESIZING;
	int error = EAGAIN;
	while (error == EAGAIN)
		error = lchown(path, (uid_t)-1, (gid_t)-1) < 0 ? errno : 0;
	if (error == EACCES || error == EPERM || error == EROFS)
		die("cannot update the size of a file: %s", strerror(error));
	drop_alias(path);
}

static uint64_t size_of(int fd, int sync_flag)
{
	struct statx state;
	return syscall(SYS_statx, fd, "", AT_EMPTY_PATH | sync_flag, STATX_SIZE, &state) < 0 ? 0 : state.stx_size;
}

/* The holder of the inode's lock may wait for the read, so this makes no chown. It asks until a reply counts. */
static void check_size(const struct frame *frame, uint64_t end)
{
	char path[ALIAS_BYTES];
	name_alias(frame, path);
	own->purpose = CHECKING_SIZE;
	int fd = open(path, O_PATH | O_CLOEXEC);
	for (int attempt = 0; attempt < MAX_SIZE_CHECKS && size_of(fd, AT_STATX_DONT_SYNC) > end; attempt++) {
		uint64_t size_at_home = size_of(fd, AT_STATX_FORCE_SYNC);
		if (size_of(fd, AT_STATX_DONT_SYNC) == size_at_home)
			break;
	}
	close(fd);
	drop_alias(path);
}

/* Home is not trusted, so the path must stay inside the volume. */
static int open_directory(unsigned volume, const char *path, uint64_t flags)
{
	struct open_how how = { .flags = flags | O_DIRECTORY | O_CLOEXEC };
	char name[16];
	how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV;
	snprintf(name, sizeof name, "%u", volume);
	int root = open(name, O_PATH | O_CLOEXEC), fd = -1;
	errno = ESTALE;
	for (int attempt = 0; root >= 0 && fd < 0 && errno == ESTALE && attempt < MAX_ATTEMPTS; attempt++)
		fd = (int)syscall(SYS_openat2, root, *path == 0 ? "/" : path, &how, sizeof how);
	close(root);
	return fd;
}

static void repeat_rename(unsigned volume, char *from, char *to)
{
	char *old_name = strrchr(from, '/'), *new_name = strrchr(to, '/');
	if (old_name == NULL || new_name == NULL)
		return;
	*old_name++ = *new_name++ = 0;
	int old_parent = open_directory(volume, from, O_PATH), new_parent = open_directory(volume, to, O_PATH);
	own->purpose = RENAMING;
	if (old_parent >= 0 && new_parent >= 0)
		renameat(old_parent, old_name, new_parent, new_name);
	close(old_parent);
	close(new_parent);
}

/* The kernel queues the release behind the writebacks, so the client has got all of those when it gets the release. */
static void flush(unsigned volume, const struct volume_flush *wanted)
{
	char name[16];
	snprintf(name, sizeof name, "%u", volume);
	own->queue = wanted->queue;
	own->purpose = FLUSHING;
	int fd = open(name, O_RDONLY | O_CLOEXEC);
	if (wanted->syncs)
		syncfs(fd);
	close(fd);
}

void own_calls_make(const struct frame *frame, char *payload)
{
	own->purpose = WALKING;
	if (frame->type == FRAME_RESIZE)
		resize(frame);
	else if (frame->type == FRAME_CUT)
		check_size(frame, ((const struct read_request *)payload)->in.lock_owner);
	else if (frame->type == FRAME_FLUSH)
		flush(frame->volume, (const void *)payload);
	else if (strlen(payload) + 1 < frame->length)
		repeat_rename(frame->volume, payload, payload + strlen(payload) + 1);
	else /* unlike a lookup, an open passes no old name */
		close(open_directory(frame->volume, payload, O_RDONLY));
}

static struct caller *caller_of(const struct fuse_in_header *head)
{
	for (unsigned i = 0; head->uid == NOBODY && i < caller_count; i++)
		if (callers[i].tid == head->pid)
			return &callers[i];
	return NULL;
}

int own_calls_include(const struct fuse_in_header *head)
{
	return caller_of(head) != NULL;
}

int own_calls_is_resize(uint32_t slot, uint64_t unique)
{
	for (unsigned i = 0; i < caller_count; i++)
		if (callers[i].unique == unique && callers[i].slot == slot && callers[i].purpose == RESIZING)
			return 1;
	return 0;
}

uint32_t own_calls_flush_queue(const struct fuse_in_header *head)
{
	const struct caller *caller = caller_of(head);
	return caller != NULL && caller->purpose == FLUSHING ? caller->queue : 0;
}

int own_calls_adapt(struct fuse_in_header *head)
{
	struct caller *caller = caller_of(head);
	uint32_t opcode = head->opcode, purpose = caller == NULL ? WALKING : caller->purpose;
	if (purpose == RESIZING && opcode == FUSE_SETATTR)
		caller->unique = head->unique;
	if (purpose == DROPPING_ALIAS && opcode == FUSE_LOOKUP)
		return -ENOENT;
	if ((purpose == RESIZING || purpose == CHECKING_SIZE) && opcode == FUSE_LOOKUP)
		head->nodeid = slot_id(caller->slot);
	if (purpose == CHECKING_SIZE && (opcode == FUSE_LOOKUP || opcode == FUSE_GETATTR))
		return FLAG_RESIZING | FLAG_FOR_CUT;
	if (purpose == RESIZING && (opcode == FUSE_LOOKUP || opcode == FUSE_SETATTR))
		return FLAG_RESIZING;
	return purpose == RENAMING ? FLAG_RENAMING : 0;
}
