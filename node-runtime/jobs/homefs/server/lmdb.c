/*
 * Keeps writers of one LMDB database on several members apart.
 *
 * LMDB maps a lock file with the writers' mutex and the number of the last commit, and each host has its own copy of
 * that page. A writer with an outdated copy would build on an old commit, and overwrite the newer ones.
 */
#define _GNU_SOURCE
#include "lmdb.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../extents.h"
#include "cache/changes.h"
#include "cache/invalidations.h"
#include "cache/names.h"
#include "holders.h"
#include "native/clock.h"
#include "native/homefs-calls.h"
#include "ranges.h"

/* The start of a meta page in a 64-bit program. Other layouts have the magic number a little earlier or later. */
struct meta_page {
	uint32_t header[4], magic, version, mapping[4], page_bytes, trees[25];
	uint64_t commit, further[4];
};

/* The start of the lock file in a 64-bit program of LMDB 0.9. */
struct lock_page {
	uint32_t magic, format, readers_mutex[10];
	uint64_t commit;
	uint32_t readers[2], mutex, padding;
};

static const uint32_t MAGIC = 0xbeefc0de;
enum { MUTEX_BYTES = 40 };
enum { KNOWN_VERSION = 1, MAX_PAGE_BYTES = 65536, OWNER_BITS = 0x3fffffff, WRITEBACK_TIMEOUT_MS = 1000 };
/* A server locks this byte of the lock file during a commit. LMDB locks byte 0 and those that equal PIDs. */
static const struct fuse_file_lock COMMIT_LOCK = { .start = 1ULL << 40, .end = 1ULL << 40, .type = F_WRLCK };
/* No FUSE lock owner is likely to have this number. */
static const uint64_t COMMIT_OWNER = 1;

/* What the meta pages say. `hash` is 0 for any other file, and `commit` is 0 in an unknown layout. */
struct metas {
	uint64_t hash, commit, end;
};

static struct metas read_metas(int fd)
{
	struct meta_page pages[2] = { 0 };

	extents_read(fd, &pages[0], sizeof pages[0], 0);
	if (memmem(&pages[0], offsetof(struct meta_page, mapping[1]), &MAGIC, sizeof MAGIC) == NULL)
		return (struct metas){ 0 };
	int is_known =
		pages[0].magic == MAGIC && pages[0].version == KNOWN_VERSION && pages[0].page_bytes <= MAX_PAGE_BYTES;
	uint32_t page_bytes = is_known ? pages[0].page_bytes : PAGE_BYTES;
	extents_read(fd, &pages[1], sizeof pages[1], page_bytes);
	uint64_t commit = pages[0].commit > pages[1].commit ? pages[0].commit : pages[1].commit;
	return (struct metas){ extents_hash(pages, sizeof pages) | 1, is_known ? commit : 0, 2ULL * page_bytes };
}

/* The files are data.mdb and lock.mdb, or NAME and NAME-lock. Returns 0 unless `text` can be a lock file's name. */
static int name_data_file(const char *text, char name[NAME_MAX + 1])
{
	int length = (int)strlen(text) - (int)strlen("-lock");

	if (strcmp(text, "lock.mdb") == 0)
		return snprintf(name, NAME_MAX + 1, "data.mdb");
	return length > 0 && strcmp(text + length, "-lock") == 0 ? snprintf(name, NAME_MAX + 1, "%.*s", length, text)
	                                                         : 0;
}

static int is_lock_file(const struct node *node)
{
	char data[NAME_MAX + 1];
	const struct name *name = node_name(node);

	return name != NULL && node->opened[O_RDWR] > 0 && name_data_file(name->text, data);
}

/* Returns the lock file that belongs to this data file, if the host has it open. */
static struct node *lock_file_of(const struct node *data)
{
	char text[NAME_MAX + 8] = "lock.mdb";
	const struct name *name = node_name(data);

	if (name == NULL)
		return NULL;
	if (strcmp(name->text, "data.mdb") != 0)
		snprintf(text, sizeof text, "%s-lock", name->text);
	name = name_find(name->parent, text);
	return name != NULL && name->node != NULL && name->node->opened[O_RDWR] > 0 ? name->node : NULL;
}

/* LMDB opens the lock file first, so the host may not know the data file yet. `data` then gets NULL. */
static struct metas metas_beside(struct node *lock, struct node **data)
{
	char text[NAME_MAX + 1];
	struct metas metas = { 0 };
	struct file_state state;
	const struct name *name = node_name(lock);

	*data = NULL;
	if (name == NULL || !name_data_file(name->text, text) || node_fd(name->parent) < 0)
		return metas;
	const struct name *known = name_find(name->parent, text);
	*data = known == NULL ? NULL : known->node;
	int path = openat(name->parent->fd, text, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int is_file = path >= 0 && file_state_at(path, "", &state) == 0 && S_ISREG(state.identity.type);
	int fd = is_file ? open(FD_PATH(path), O_RDONLY | O_LARGEFILE | O_CLOEXEC) : -1;
	if (fd >= 0)
		metas = read_metas(fd);
	close(fd);
	close(path);
	return metas;
}

static struct lock_page read_lock_page(const struct node *lock)
{
	struct lock_page page = { 0 };

	extents_read(handles_next_mappable(lock, NULL)->fd, &page, sizeof page, 0);
	page.mutex &= OWNER_BITS;
	return page;
}

static int has_known_layout(const struct lock_page *page)
{
	return page->magic == MAGIC && (page->format & 0xffff) == KNOWN_VERSION;
}

/* Lets programs at home, and hosts that open the database later, start from the last commit. Returns whether they can.
 */
static int publish_commit(struct node *lock, uint64_t commit)
{
	struct lock_page page = read_lock_page(lock);

	if (commit == 0 || !has_known_layout(&page))
		return 0;
	if (page.commit >= commit)
		return 1;
	int fd = handles_next_mappable(lock, NULL)->fd;
	int is_stored = pwrite(fd, &commit, sizeof commit, offsetof(struct lock_page, commit)) == sizeof commit;
	changes_read(lock);
	return is_stored;
}

static void outdate_handles(const struct node *node, const struct handle *except)
{
	for (struct handle *each = NULL; node != NULL && (each = handles_next(node, each)) != NULL;)
		each->is_outdated |= each != except;
}

/* Outdates the host's open files if another member has committed since the last call. */
static struct metas compare_metas(struct node *lock, const struct handle *except)
{
	struct node *data;
	struct metas metas = metas_beside(lock, &data);

	if (metas.hash != lock->lmdb.metas && metas.hash != 0) {
		outdate_handles(lock, except);
		outdate_handles(data, except);
	}
	if (data != NULL && metas.hash != 0)
		data->follows_size = 1;
	lock->lmdb.metas = metas.hash;
	return metas;
}

/* Whether a program at home is in a transaction. It holds the real mutex. */
static int is_mutex_taken(const struct node *lock)
{
	struct lock_page page = read_lock_page(lock);

	return has_known_layout(&page) && page.mutex != 0 && page.mutex != lock->lmdb.mutex;
}

static int has_commit_lock(const struct node *lock)
{
	return holders_find(lock, HOLDS_RANGES, COMMIT_OWNER) != NULL;
}

/* An invalidation for this close would make the host write its page back while the mutex is taken. */
static void drop_commit_lock(struct node *lock)
{
	holders_drop_owner(lock, COMMIT_OWNER);
	changes_read_close(lock);
}

/* The lock ends with the job's handle of the lock file at the latest, which follows the writeback of its page. */
static int take_commit_lock(struct node *lock, uint32_t job)
{
	struct handle *own = handles_next_mappable(lock, NULL);

	for (struct handle *each = own; each != NULL; each = handles_next_mappable(lock, each))
		if (each->job == job)
			own = each;
	int fd = reopen_node(lock, O_RDWR);
	if (fd < 0)
		return 0;
	struct holder *holder = holders_add(lock, HOLDS_RANGES, COMMIT_OWNER, handle_id(own), fd);
	holder->job = job;
	if (holder_lock(holder, &COMMIT_LOCK, 0) < 0)
		drop_commit_lock(lock);
	return has_commit_lock(lock);
}

static int is_committing_elsewhere(const struct node *lock, int fd)
{
	struct flock range = { .l_type = F_WRLCK, .l_start = (off_t)COMMIT_LOCK.start, .l_len = 1 };

	return !has_commit_lock(lock) && fcntl(fd, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

static void note_lock_file(struct handle *handle)
{
	struct node *lock = handle->node;

	handle->is_outdated = (uint8_t)is_committing_elsewhere(lock, handle->fd);
	publish_commit(lock, compare_metas(lock, handle).commit);
	/* A mutex that is taken now is either left over, or stops this host's writers by itself. */
	if (lock->opened[O_RDWR] == 1)
		lock->lmdb.mutex = read_lock_page(lock).mutex;
}

/* The task may have read the lock file before it opens the data file. */
static void note_data_file(struct handle *handle, struct node *lock)
{
	int has_outdated = 0, has_current = 0;

	compare_metas(lock, handle);
	for (struct handle *each = NULL; (each = handles_next_mappable(lock, each)) != NULL;)
		if (each->opened_by == handle->opened_by)
			*(each->is_outdated ? &has_outdated : &has_current) = 1;
	handle->is_outdated = has_outdated && !has_current;
}

void lmdb_note_open(struct handle *handle)
{
	struct node *lock = lock_file_of(handle->node);

	if (lock != NULL)
		note_data_file(handle, lock);
	else if (handle->access == O_RDWR && is_lock_file(handle->node))
		note_lock_file(handle);
}

int lmdb_begin_write(struct lmdb_write *write, const struct handle *handle)
{
	struct node *lock = lock_file_of(handle->node);

	*write = (struct lmdb_write){ 0 };
	if (lock == NULL && is_lock_file(handle->node))
		*write = (struct lmdb_write){ .lock = handle->node };
	if (lock == NULL)
		return 0;
	*write = (struct lmdb_write){ .data = handle->node, .lock = lock };
	if (lock->lmdb.metas == 0 && compare_metas(lock, NULL).hash == 0)
		return 0;
	int is_alone = has_commit_lock(lock) || take_commit_lock(lock, handle->job);
	compare_metas(lock, NULL);
	if (is_alone && !handle->is_outdated && !is_mutex_taken(lock))
		return 0;
	drop_commit_lock(lock);
	return HOMEFS_DATABASE_CONFLICT;
}

/* A program at home can take the mutex at any moment, so a free one is replaced atomically. */
static int claim_mutex(const struct node *lock, uint32_t value)
{
	int fd = handles_next_mappable(lock, NULL)->fd;
	struct lock_page *page = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (page == MAP_FAILED)
		return !is_mutex_taken(lock);
	uint32_t old = __atomic_load_n(&page->mutex, __ATOMIC_SEQ_CST), owner = old & OWNER_BITS;
	int is_claimed =
		owner != 0 ? owner == lock->lmdb.mutex : __sync_bool_compare_and_swap(&page->mutex, old, value);
	munmap(page, sizeof *page);
	return is_claimed;
}

void lmdb_protect_mutex(const struct lmdb_write *write, struct page_change *change)
{
	enum { AT = offsetof(struct lock_page, mutex) };
	struct node *lock = write->lock, *data;

	if (lock == NULL || write->data != NULL || change->offset != 0 || (change->mask[AT / 8] & 0xf) == 0)
		return;
	struct lock_page page = read_lock_page(lock);
	uint32_t value = page.mutex == lock->lmdb.mutex ? page.mutex : 0;
	for (size_t i = 0; i < sizeof value; i++)
		if (change->mask[AT / 8] >> i & 1)
			((uint8_t *)&value)[i] = change->bytes[AT + i];
	if (!has_known_layout(&page) || claim_mutex(lock, value)) {
		lock->lmdb.mutex = value & OWNER_BITS;
		return;
	}
	memset(&change->mask[AT / 8], 0, MUTEX_BYTES / 8);
	metas_beside(lock, &data);
	outdate_handles(lock, NULL);
	outdate_handles(data, NULL);
}

int lmdb_end_write(const struct lmdb_write *write, uint64_t offset, int is_mapped)
{
	struct node *lock = write->lock, *data;

	if (lock == NULL || (write->data != NULL && offset >= 2ULL * MAX_PAGE_BYTES))
		return 0;
	struct metas metas = metas_beside(lock, &data);
	if (write->data == NULL) {
		lock->lmdb.writeback_until = 0;
		/* The host's page may have had the number of an older commit. */
		publish_commit(lock, metas.commit);
		return 0;
	}
	if (offset >= metas.end)
		return 0;
	lock->lmdb.metas = metas.hash;
	/* The pages of a mapping arrive in any order, so only a plain write of a meta page ends a commit. */
	if (publish_commit(lock, metas.commit) && !is_mapped)
		drop_commit_lock(lock);
	return is_mutex_taken(lock) ? HOMEFS_DATABASE_CONFLICT : 0;
}

static int is_sharing_lock(const struct node *node, const struct fuse_lk_in *in)
{
	const struct holder *holder = holders_find(node, HOLDS_RANGES, in->owner);

	if (holder == NULL || in->lk.type != F_RDLCK || in->lk.end != 0 || list_is_empty(&holder->ranges))
		return 0;
	const struct fuse_file_lock *held = &LIST_ITEM(holder->ranges.next, struct range, link)->lock;
	return held->type == F_WRLCK && held->end == 0 && is_lock_file(node);
}

/* The kernel writes a dirty page back before it drops it. */
int lmdb_delays_lock(struct node *node, const struct fuse_lk_in *in, int is_first_attempt)
{
	if (!is_sharing_lock(node, in))
		return 0;
	if (is_first_attempt) {
		invalidate_node(node, WITH_CONTENTS);
		node->lmdb.writeback_until = monotonic_ms() + WRITEBACK_TIMEOUT_MS;
	}
	return time_until(node->lmdb.writeback_until) > 0;
}

int lmdb_pins_job(struct node *node, uint32_t job)
{
	struct node *data;

	if (!is_lock_file(node) || compare_metas(node, NULL).hash == 0 || read_lock_page(node).mutex == 0)
		return 0;
	metas_beside(node, &data);
	for (struct handle *each = NULL; data != NULL && (each = handles_next_mappable(data, each)) != NULL;)
		if (each->job == job && each->is_outdated)
			return 1;
	return 0;
}
