/*
 * The host's locks, as real locks at home. See docs/internals/locks.md.
 *
 * Every user of a database in shared memory maps one file, and holds a shared lock on one byte of it (databases.h).
 * Mappings are not coherent between machines, so the server takes that byte exclusively for the whole host, and keeps
 * the locks of the host's own processes on it in memory.
 */
#define _GNU_SOURCE
#include "holders.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "../process.h"
#include "cache/lifetimes.h"
#include "databases.h"
#include "handles.h"
#include "native/homefs-calls.h"
#include "ranges.h"

enum { EXPECTED = 0 };
struct list all_holders;

static enum holder_kind kind_of(const struct fuse_lk_in *in)
{
	return in->lk_flags & FUSE_LK_FLOCK ? HOLDS_FLOCK : HOLDS_RANGES;
}

struct holder *holders_find(const struct node *node, enum holder_kind kind, uint64_t owner)
{
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->kind == kind && holder->owner == owner && !holder->is_mapped)
			return holder;
	}
	return NULL;
}

static int is_handle_shared(const struct node *node, uint64_t handle)
{
	LIST_EACH (link, &node->lock_holders) {
		const struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->shares_handle && holder->handle == handle)
			return 1;
	}
	return 0;
}

struct holder *holders_add(struct node *node, enum holder_kind kind, uint64_t owner, uint64_t handle, int fd)
{
	struct holder *holder = allocate(sizeof *holder);
	*holder = (struct holder){ .kind = kind, .owner = owner, .handle = handle, .fd = fd, .database_lock = F_UNLCK };
	list_add(&node->lock_holders, &holder->link);
	list_add(&all_holders, &holder->by_server);
	node_hold(node);
	return holder;
}

/* Two owners on one descriptor would not exclude each other, so the second one is refused. Returns NULL with errno. */
static struct holder *add(struct node *node, enum holder_kind kind, uint64_t owner, uint64_t handle)
{
	int fd = kind == HOLDS_FLOCK ? -1 : reopen_node(node, O_RDWR);
	int shares_handle = fd < 0 && kind != HOLDS_FLOCK && handle_of(node, handle) != NULL;
	if (shares_handle && (fcntl(handle_of(node, handle)->fd, F_GETFL) & (O_WRONLY | O_RDWR)) == 0)
		shares_handle = (fd = reopen_node(node, O_RDONLY)) < 0;
	if (fd < 0 && !(shares_handle && is_handle_shared(node, handle)))
		fd = handle_duplicate(node, handle);
	errno = ENOLCK;
	if (fd < 0)
		return NULL;
	struct holder *holder = holders_add(node, kind, owner, handle, fd);
	holder->shares_handle = (uint8_t)shares_handle;
	return holder;
}

void holder_drop(struct node *node, struct holder *holder)
{
	if (!holder->is_shared && holder->kind == HOLDS_FLOCK)
		flock(holder->fd, LOCK_UN);
	else if (!holder->is_shared)
		fcntl(holder->fd, F_OFD_SETLK, &(struct flock){ .l_type = F_UNLCK });
	ranges_clear(&holder->ranges);
	list_remove(&holder->by_server);
	close(holder->fd);
	list_remove(&holder->link);
	free(holder);
	node->handle_count--;
	node_touch(node);
}

static struct holder *expected_at(const struct node *node, enum holder_kind kind, uint64_t handle)
{
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->kind == kind && holder->owner == EXPECTED && holder->handle == handle && !holder->is_mapped)
			return holder;
	}
	return NULL;
}

struct holder *holders_expect(struct node *node, enum holder_kind kind, uint64_t handle, int fd)
{
	struct holder *unused = expected_at(node, kind, handle);
	if (unused != NULL)
		holder_drop(node, unused);
	return fd < 0 ? add(node, kind, EXPECTED, handle) : holders_add(node, kind, EXPECTED, handle, fd);
}

int holders_is_database_byte(struct node *node, const struct fuse_lk_in *in)
{
	const struct holder *database = holders_find(node, HOLDS_DATABASE, 0);
	if (kind_of(in) != HOLDS_RANGES || in->lk.start != in->lk.end)
		return 0;
	return database != NULL ? in->lk.start == database->database_byte : databases_include(node, in);
}

int holders_have_database(const struct node *node)
{
	return holders_find(node, HOLDS_DATABASE, 0) != NULL;
}

/* The strongest lock on the database's byte that a process of this host has, apart from `except`. */
static uint32_t strongest_database_lock(const struct node *node, const struct holder *except)
{
	uint32_t type = F_UNLCK;
	LIST_EACH (link, &node->lock_holders) {
		const struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder != except && holder->database_lock != F_UNLCK && type != F_WRLCK)
			type = holder->database_lock;
	}
	return type;
}

static int conflicts(uint32_t held, uint32_t wanted)
{
	return held != F_UNLCK && wanted != F_UNLCK && (held == F_WRLCK || wanted == F_WRLCK);
}

static void release_unused_database(struct node *node)
{
	struct holder *database = holders_find(node, HOLDS_DATABASE, 0);
	if (database == NULL || strongest_database_lock(node, NULL) != F_UNLCK)
		return;
	holder_drop(node, database);
}

static int set_database_lock(struct node *node, struct holder *holder, const struct fuse_lk_in *in)
{
	struct flock exclusive = { .l_type = F_WRLCK, .l_start = (off_t)in->lk.start, .l_len = 1 };
	/* LMDB's last user would destroy the mutexes, although a program at home may be waiting to use them. */
	int is_last_user = in->lk.start == LMDB_BYTE && holder->database_lock == F_RDLCK && in->lk.type == F_WRLCK;
	if (is_last_user || conflicts(strongest_database_lock(node, holder), in->lk.type))
		return -EAGAIN;
	/* The creator of a database may have locked the byte before the server could recognise it. */
	struct fuse_file_lock earlier = { in->lk.start, in->lk.end, F_UNLCK, 0 };
	if (!list_is_empty(&holder->ranges) && holder->database_lock == F_UNLCK && !holder->is_shared &&
	    holder_lock(holder, &earlier) == 0)
		ranges_set(&holder->ranges, earlier);
	struct holder *database = holders_find(node, HOLDS_DATABASE, 0);
	if (database == NULL && (database = add(node, HOLDS_DATABASE, 0, in->fh)) == NULL)
		return -errno;
	database->database_byte = holder->database_byte = (uint8_t)in->lk.start;
	int result = checked(fcntl(database->fd, F_OFD_SETLK, &exclusive));
	if (result == 0)
		holder->database_lock = in->lk.type;
	release_unused_database(node);
	return result;
}

static struct flock range_of(const struct fuse_file_lock *lock)
{
	off_t length = lock->end >= INT64_MAX ? 0 : (off_t)(lock->end - lock->start + 1);
	return (struct flock){ .l_type = (short)lock->type, .l_start = (off_t)lock->start, .l_len = length };
}

/* Returns NULL with errno. */
static struct holder *add_owner(struct node *node, const struct fuse_lk_in *in, uint32_t job)
{
	struct holder *holder = expected_at(node, kind_of(in), in->fh);
	if (holder == NULL && (holder = add(node, kind_of(in), in->owner, in->fh)) != NULL)
		holder->job = job;
	if (holder != NULL) {
		holder->owner = in->owner;
		holder->pid = in->lk.pid;
	}
	return holder;
}

int holder_lock(const struct holder *holder, const struct fuse_file_lock *lock)
{
	struct flock range = range_of(lock);
	if (holder->kind != HOLDS_FLOCK)
		return checked(fcntl(holder->fd, F_OFD_SETLK, &range));
	int operation = lock->type == F_UNLCK ? LOCK_UN : lock->type == F_RDLCK ? LOCK_SH : LOCK_EX;
	return checked(flock(holder->fd, operation | LOCK_NB));
}

static int change_lock(struct holder *holder, const struct fuse_file_lock *lock)
{
	if (holder->is_shared)
		return 0;
	/* A conversion that fails has released the old lock. */
	if (holder->kind == HOLDS_FLOCK)
		ranges_clear(&holder->ranges);
	return holder_lock(holder, lock);
}

int holders_set(struct node *node, const struct fuse_lk_in *in, uint32_t job)
{
	const struct fuse_file_lock *lock = &in->lk;
	struct holder *holder = holders_find(node, kind_of(in), in->owner);
	if ((lock->type != F_RDLCK && lock->type != F_WRLCK && lock->type != F_UNLCK) || lock->start > lock->end ||
	    lock->end > INT64_MAX)
		return -EINVAL;
	if (holder == NULL && lock->type == F_UNLCK)
		return 0;
	if (!ranges_have_room())
		return -ENOLCK;
	if (holder == NULL && (holder = add_owner(node, in, job)) == NULL)
		return -errno;
	if (lock->type != F_UNLCK && holders_is_database_byte(node, in))
		return set_database_lock(node, holder, in);
	if (lock->type == F_UNLCK && lock->start <= holder->database_byte && lock->end >= holder->database_byte) {
		holder->database_lock = F_UNLCK;
		release_unused_database(node);
	}
	int result = change_lock(holder, lock);
	if (result == 0)
		ranges_set(&holder->ranges, *lock);
	return result;
}

/* The pid of the host's process that has this lock, or 0. Any other holder's pid would mean nothing on the host. */
static uint32_t pid_with(const struct node *node, const struct holder *except, const struct fuse_file_lock *lock)
{
	LIST_EACH (link, &node->lock_holders) {
		const struct holder *holder = LIST_ITEM(link, struct holder, link);
		LIST_EACH (each, &holder->ranges) {
			const struct fuse_file_lock *held = &LIST_ITEM(each, struct range, link)->lock;
			if (holder != except && holder->kind == HOLDS_RANGES && held->type == lock->type &&
			    held->start <= lock->end && held->end >= lock->start)
				return holder->pid;
		}
	}
	return 0;
}

int holders_test(struct node *node, const struct fuse_lk_in *in, struct fuse_file_lock *conflict)
{
	struct holder *holder = holders_find(node, HOLDS_RANGES, in->owner);
	struct flock range = range_of(&in->lk);
	if (holder != NULL && in->lk.start == HOMEFS_OPEN_FILE_PROBE)
		holder->is_open_file = 1;
	if (holders_have_database(node) && holders_is_database_byte(node, in)) {
		uint32_t held = strongest_database_lock(node, holder);
		*conflict = (struct fuse_file_lock){ in->lk.start, in->lk.end, F_UNLCK, 0 };
		conflict->type = conflicts(held, in->lk.type) ? held : F_UNLCK;
		return 0;
	}
	int fd = holder != NULL ? fcntl(holder->fd, F_DUPFD_CLOEXEC, 0) : reopen_node(node, O_RDONLY);
	if (fd < 0 && (fd = handle_duplicate(node, in->fh)) < 0)
		return -errno;
	int result = checked(fcntl(fd, F_OFD_GETLK, &range));
	close(fd);
	uint64_t end = range.l_len == 0 ? INT64_MAX : (uint64_t)range.l_start + (uint64_t)range.l_len - 1;
	*conflict = (struct fuse_file_lock){ (uint64_t)range.l_start, end, (uint32_t)range.l_type, 0 };
	conflict->pid = pid_with(node, holder, conflict);
	return result;
}

void holders_drop_owner(struct node *node, uint64_t owner)
{
	struct holder *holder = holders_find(node, HOLDS_RANGES, owner);
	if (holder != NULL)
		holder_drop(node, holder);
	release_unused_database(node);
}

void holders_drop_job(struct node *node, uint32_t job)
{
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->kind != HOLDS_DATABASE && holder->job == job)
			holder_drop(node, holder);
	}
	release_unused_database(node);
}

void holders_drop_handle(struct node *node, uint64_t handle)
{
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (holder->kind != HOLDS_DATABASE && holder->handle == handle)
			holder_drop(node, holder);
	}
	release_unused_database(node);
}
