/* The files and directories that the host has open. */
#define _GNU_SOURCE
#include "handles.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cache/changes.h"
#include "cache/freshness.h"
#include "cache/host-cache.h"
#include "cache/lifetimes.h"
#include "cache/other-writers.h"
#include "cache/paths.h"
#include "cache/programs.h"
#include "cache/proofs.h"
#include "cache/rechecks.h"
#include "confined/grant-paths.h"
#include "covered.h"
#include "deputies.h"
#include "entries.h"
#include "native/clock.h"
#include "protection.h"
#include "traffic.h"
#include "volumes.h"

/* The host's kernel takes care of the other flags. */
enum { PASSED_FLAGS = O_WRONLY | O_RDWR | O_TRUNC | O_APPEND | O_SYNC | O_NOATIME };

static struct handle handles[MAX_HANDLES];
static uint16_t free_ids[MAX_HANDLES];
static unsigned free_count, next_id;

struct handle *handle_of(const struct node *node, uint64_t id)
{
	return id < MAX_HANDLES && handles[id].node == node ? &handles[id] : NULL;
}

struct handle *handles_next(const struct node *node, struct handle *previous)
{
	for (struct handle *each = previous == NULL ? handles : previous + 1; each < handles + next_id; each++)
		if (each->node == node)
			return each;
	return NULL;
}

struct handle *handles_next_mappable(const struct node *node, struct handle *previous)
{
	struct handle *next = handles_next(node, previous);
	while (next != NULL && next->access != O_RDWR)
		next = handles_next(node, next);
	return next;
}

struct handle *handles_next_of_job(uint32_t job, struct handle *previous)
{
	for (struct handle *each = previous == NULL ? handles : previous + 1; each < handles + next_id; each++)
		if (each->node != NULL && each->job == job)
			return each;
	return NULL;
}

unsigned handles_count_mappable(uint32_t job)
{
	unsigned count = 0;
	for (unsigned id = 0; id < next_id; id++)
		count += handles[id].access == O_RDWR && handles[id].job == job;
	return count;
}

uint64_t handle_id(const struct handle *handle)
{
	return (uint64_t)(handle - handles);
}

void handles_give_up(uint32_t job)
{
	for (struct handle *each = handles; each < handles + next_id; each++)
		if (each->job == job && each->access != O_RDONLY) {
			each->is_given_up = 1;
			each->error = EIO;
		}
}

void handles_mark_killed(uint32_t job)
{
	for (struct handle *each = handles; each < handles + next_id; each++)
		each->is_killed |= each->job == job;
}

static int is_full(void)
{
	return free_count == 0 && next_id == MAX_HANDLES;
}

static int is_only_writer(const struct handle *handle)
{
	const unsigned *opened = handle->node->opened;
	return host_caches && handle->access != O_RDONLY && opened[O_WRONLY] + opened[O_RDWR] == 1;
}

/* The kernel splits a write that goes through its cache, and another member's append could fall between the parts. */
static struct handle *add_handle(struct request *request, int fd, uint32_t flags, struct fuse_open_out *out)
{
	struct node *node = request->subject;
	unsigned id = free_count > 0 ? free_ids[--free_count] : next_id++;
	int access = flags & O_RDWR ? O_RDWR : flags & O_WRONLY ? O_WRONLY : O_RDONLY;
	handles[id] = (struct handle){ node, fd, access, (flags & O_APPEND) != 0, .job = request->head->gid };
	handles[id].opened_at = monotonic_ms();
	request->opened = &handles[id];
	node->has_other_writer &= node->opened[O_RDWR] > 0;
	node->opened[access]++;
	node->is_precious |= node->cache->is_system;
	node_hold(node);
	if (host_caches)
		rechecks_add_if_unwatched(node);
	if (is_only_writer(&handles[id]))
		other_writers_watch(node, fd);
	if (access != O_RDONLY)
		programs_forget(node);
	*out = (struct fuse_open_out){ .fh = id, .open_flags = flags & O_APPEND ? FOPEN_DIRECT_IO : 0 };
	return &handles[id];
}

void handle_close(struct handle *handle)
{
	struct node *node = handle->node;
	if (is_only_writer(handle)) {
		changes_read_other_writers();
		other_writers_unwatch(node, handle->fd);
	}
	close(handle->fd);
	free(handle->batch);
	if (handle->access != O_WRONLY)
		proofs_note_use(node, handle->opened_at);
	node->opened[handle->access]--;
	*handle = (struct handle){ 0 };
	free_ids[free_count++] = (uint16_t)(handle - handles);
	changes_read_close(node);
	node_release(node);
}

int handle_duplicate(struct node *node, uint64_t id)
{
	const struct handle *handle = handle_of(node, id);
	if (handle != NULL)
		return fcntl(handle->fd, F_DUPFD_CLOEXEC, 0);
	node->is_precious = 1;
	return reopen_node(node, O_RDONLY);
}

static int open_for_host(struct node *node, uint32_t flags)
{
	errno = EACCES;
	if ((flags & OPEN_FOR_EXEC) && access(FD_PATH(node->fd), X_OK) < 0)
		return -1;
	/* The kernel does not pass O_CREAT on, so every open for writing counts as one. */
	if (host_caches && (flags & (O_WRONLY | O_RDWR | O_TRUNC)) && is_protected(node)) {
		errno = EACCES;
		return -1;
	}
	/* Such a descriptor lists nothing. */
	if (is_only_passable(node))
		return open(FD_PATH(node->fd), O_PATH | O_CLOEXEC);
	int fd = reopen_node(node, (int)flags & PASSED_FLAGS);
	/* An overlay on the host adds O_NOATIME, which needs ownership. The host has checked a task's own flag. */
	if (fd < 0 && errno == EPERM && (flags & O_NOATIME))
		fd = reopen_node(node, (int)flags & PASSED_FLAGS & ~O_NOATIME);
	return fd;
}

static void note_truncation(struct node *node)
{
	changes_read(node);
	cache_on_emptied(node);
}

/* A task that is in the middle of a listing would go on in a newer one, if another handle filled the kernel's cache. */
static int can_cache_listing(struct node *node)
{
	struct file_state state;
	return volumes[node->volume].has_reliable_times && !node->is_covered && node->handle_count == 1 &&
	       node_state(node, &state) == 0 && is_older((int64_t)state.attributes.ctime, TIMESTAMP_STEP_S);
}

int handles_open(struct request *request)
{
	uint32_t flags = ((const struct fuse_open_in *)request->body)->flags;
	struct fuse_open_out *out = request->out;
	struct node *node = request->node;
	struct file_state state;
	if (is_full())
		return -ENFILE;
	/* The task's second attempt finds the new program. */
	if (node->program != NULL && !programs_is_retired(node) && node_state(node, &state) == 0 &&
	    programs_check(node, &state.attributes)) {
		paths_note_refusal(request->head->pid);
		return -ESTALE;
	}
	int fd = open_for_host(node, flags);
	if (fd < 0)
		return -errno;
	struct handle *handle = add_handle(request, fd, flags, out);
	if (flags & O_TRUNC) {
		note_truncation(node);
		return sizeof *out;
	}
	if (handle->access == O_RDONLY && !node->cache->is_system)
		traffic_note_open(node);
	if (S_ISREG(node->identity.type))
		programs_note(node, fd);
	else
		handle->caches = can_cache_listing(node);
	out->open_flags |= FOPEN_KEEP_CACHE | (handle->caches ? FOPEN_CACHE_DIR : 0);
	if (handle->access != O_WRONLY)
		proofs_note_open(node, handle->job);
	return freshness_ensure(node, &request->ticket, out, handle->access != O_WRONLY);
}

static int answer_with_handle(struct request *request, int fd, uint32_t flags, int has_created)
{
	if (fd < 0)
		return -errno;
	changes_read(request->node);
	int length = entries_answer(request, open(FD_PATH(fd), O_PATH | O_CLOEXEC));
	if (length < 0) {
		close(fd);
		return length;
	}
	add_handle(request, fd, flags, (void *)((char *)request->out + length))->has_created = (uint8_t)has_created;
	if (has_created) {
		request->subject->has_creator = 1;
		request->subject->creator = command_of(request->head->gid);
	}
	if (request->subject->lookups > 1 && (flags & O_TRUNC))
		note_truncation(request->subject);
	return length + (int)sizeof(struct fuse_open_out);
}

/* Opens a file that someone else has created since the host's lookup. The kernel retries for anything but a file. */
static int open_existing(const struct request *request, int flags)
{
	struct file_state state;
	int path = openat(request->fd, request->name, O_PATH | O_NOFOLLOW | O_CLOEXEC), fd = -1, error = ESTALE;
	if (path < 0)
		return -1;
	if (file_state_at(path, "", &state) < 0 || !S_ISREG(state.identity.type))
		paths_note_refusal(request->head->pid);
	else if (is_protected_in(&state, request->node) || covered_test(request->node->volume, path, request->name))
		error = EACCES;
	else if ((fd = open(FD_PATH(path), flags)) < 0)
		error = errno;
	close(path);
	errno = error;
	return fd;
}

int handles_create(struct request *request)
{
	enum { MAX_ATTEMPTS = 100 };
	const struct fuse_create_in *in = request->body;
	int flags = ((int)in->flags & PASSED_FLAGS) | O_LARGEFILE | O_CLOEXEC, fd = -1, has_created = 0;
	if (is_full())
		return -ENFILE;
	umask(in->umask);
	/* Without O_EXCL this could open a FIFO or a device. */
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
		fd = openat(request->fd, request->name, flags | O_CREAT | O_EXCL, in->mode);
		has_created = fd >= 0;
		if (has_created || errno != EEXIST || (in->flags & O_EXCL))
			break;
		if ((fd = open_existing(request, flags)) >= 0 || errno != ENOENT)
			break;
	}
	if (fd >= 0)
		name_drop(name_find(request->node, request->name));
	return answer_with_handle(request, fd, in->flags, has_created);
}

int handles_create_unnamed(struct request *request)
{
	const struct fuse_create_in *in = request->body;
	int flags = ((int)in->flags & (PASSED_FLAGS | O_EXCL)) | O_TMPFILE | O_LARGEFILE | O_CLOEXEC;
	if (is_full())
		return -ENFILE;
	umask(in->umask);
	return answer_with_handle(request, openat(request->fd, ".", flags, in->mode), in->flags, 1);
}
