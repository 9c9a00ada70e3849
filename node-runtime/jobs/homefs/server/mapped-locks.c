/* The locks that a restored job holds only through its mappings. No call can change them, so they need no owner. */
#define _GNU_SOURCE
#include "mapped-locks.h"

#include <errno.h>
#include <fcntl.h>

#include "loans.h"
#include "ranges.h"

static int is_of_mappings(const struct holder *holder, uint32_t job)
{
	return holder->is_mapped && holder->job == job;
}

/* Returns whether the job has any. */
static int mark_mappings(const struct node *node, uint32_t job, uint32_t shim)
{
	int has_any = 0;
	for (struct handle *each = NULL; (each = handles_next(node, each)) != NULL;)
		if (each->job == job && each->seen_by != shim)
			has_any = each->keeps_locks = 1;
	return has_any;
}

static int has_range(const struct holder *holder, const struct fuse_file_lock *lock)
{
	LIST_EACH (link, &holder->ranges) {
		const struct fuse_file_lock *held = &LIST_ITEM(link, struct range, link)->lock;
		if (held->type == lock->type && held->start == lock->start && held->end == lock->end)
			return 1;
	}
	return 0;
}

static int add(struct node *node, enum holder_kind kind, const struct homefs_mapped_lock *wanted,
               const struct fuse_file_lock *lock)
{
	const struct homefs_ticket *ticket = &wanted->adoption.ticket;
	int fd = -1, error = ticket->port == 0 ? 0 : loans_borrow(node, ticket, &fd), is_borrowed = fd >= 0;
	if (error != 0)
		return -error;
	int access = kind == HOLDS_RANGES && lock->type == F_WRLCK ? O_RDWR : O_RDONLY;
	if (!is_borrowed && (fd = reopen_node(node, access)) < 0)
		return -errno;
	struct holder *holder = holders_add(node, kind, 0, MAX_HANDLES, fd);
	holder->job = wanted->adoption.job;
	holder->is_mapped = holder->is_open_file = 1;
	holder->is_shared = (uint8_t)is_borrowed;
	ranges_set(&holder->ranges, *lock);
	int result = is_borrowed ? 0 : holder_lock(holder, lock);
	if (result < 0)
		holder_drop(node, holder);
	return result;
}

int mapped_locks_take(struct node *node, const struct homefs_mapped_lock *wanted, uint32_t shim)
{
	struct fuse_file_lock lock = { .start = wanted->start, .end = wanted->end, .type = wanted->type };
	enum holder_kind kind = wanted->adoption.is_flock ? HOLDS_FLOCK : HOLDS_RANGES;
	if ((lock.type != F_RDLCK && lock.type != F_WRLCK) || lock.start > lock.end || lock.end > INT64_MAX)
		return -EINVAL;
	if (!ranges_have_room() || !mark_mappings(node, wanted->adoption.job, shim))
		return -ENOLCK;
	LIST_EACH (link, &node->lock_holders) {
		const struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (is_of_mappings(holder, wanted->adoption.job) && holder->kind == kind && has_range(holder, &lock))
			return 0;
	}
	return add(node, kind, wanted, &lock);
}

/* Whether it is an open file of the holder's job that does not keep the holder's locks. */
static int is_unrelated(const struct handle *handle, const struct holder *holder)
{
	return handle->job == holder->job && handle != handle_of(handle->node, holder->handle) &&
	       !(handle->keeps_locks && (holder->is_mapped || holder->covers_mappings));
}

int mapped_locks_have_other_mapping(const struct node *node, const struct holder *holder, uint32_t shim)
{
	for (struct handle *each = NULL; (each = handles_next(node, each)) != NULL;)
		if (is_unrelated(each, holder) && each->seen_by != shim)
			return 1;
	return 0;
}

int mapped_locks_cover_all(const struct node *node, const struct holder *holder)
{
	for (struct handle *each = NULL; (each = handles_next(node, each)) != NULL;)
		if (is_unrelated(each, holder))
			return 0;
	return holder->kind == HOLDS_FLOCK || holder->is_open_file;
}

void mapped_locks_attach(const struct node *node, struct holder *holder, uint32_t shim)
{
	holder->covers_mappings = (uint8_t)mark_mappings(node, holder->job, shim);
}

static int has_keeper(const struct node *node, uint32_t job)
{
	for (struct handle *each = NULL; (each = handles_next(node, each)) != NULL;)
		if (each->keeps_locks && each->job == job)
			return 1;
	return 0;
}

void mapped_locks_release(struct handle *handle)
{
	struct node *node = handle->node;
	handle->keeps_locks = 0;
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->covers_mappings && handle_of(node, holder->handle) == handle) {
			holder->is_mapped = holder->is_open_file = 1;
			holder->handle = MAX_HANDLES;
		}
		if (is_of_mappings(holder, handle->job) && !has_keeper(node, handle->job))
			holder_drop(node, holder);
	}
}
