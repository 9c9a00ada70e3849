/*
 * Writes the bytes that a mapping on the host has changed into home's file. Another server or a process at home may be
 * writing the bytes between them, so those are never rewritten, not even with the values that they have.
 */
#define _GNU_SOURCE
#include "merge.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../extents.h"
#include "../page-changes.h"
#include "native/homefs-calls.h"
#include "notes.h"

/* An array of small numbers has hundreds of runs in a page. Beyond this many, a mapping is cheaper than pwrite(2). */
enum { MAX_WRITTEN_RUNS = 4 };

struct target {
	int fd;
	/* NULL unless the file has another writer. See merge_changes. */
	int *has_used_mutex;
	/* The range of the request, from the start of its first page. */
	uint64_t start, end;
	/* It is NULL until a page needs it, and MAP_FAILED if the range cannot be mapped. */
	uint8_t *mapping;
	/* The last page that has changed, which is not written yet. Its length is 0 if there is none. */
	struct page_change last;
};

static sigjmp_buf failed_store;
static volatile sig_atomic_t is_storing;

/* Returns the first position from `at` on whose bit in the mask is `bit`, or the length. */
static size_t find_bit(const struct page_change *change, size_t at, int bit)
{
	for (; at < change->length; at += 8 - at % 8) {
		unsigned bits = (uint8_t)(bit ? change->mask[at / 8] : ~change->mask[at / 8]) >> at % 8;
		if (bits != 0)
			return at + __builtin_ctz(bits);
	}
	return change->length;
}

static size_t next_run(const struct page_change *change, size_t run)
{
	return find_bit(change, find_bit(change, run, 0), 1);
}

static int has_many_runs(const struct page_change *change)
{
	size_t at = find_bit(change, 0, 1);
	for (int i = 0; i < MAX_WRITTEN_RUNS; i++)
		at = next_run(change, at);
	return at < change->length;
}

/* Writes the changed bytes before position `limit`, at which no run may be under way. Returns 0 or an errno. */
static int write_runs(int fd, const struct page_change *change, size_t limit)
{
	for (size_t at = find_bit(change, 0, 1); at < limit;) {
		ssize_t count =
			pwrite(fd, change->bytes + at, find_bit(change, at, 0) - at, (off_t)(change->offset + at));
		if (count <= 0)
			return count < 0 ? errno : EIO;
		at = find_bit(change, at + (size_t)count, 1);
	}
	return 0;
}

static void abandon_store(int number)
{
	if (is_storing)
		siglongjmp(failed_store, 1);
	signal(number, SIG_DFL);
}

/* A store beyond the end of the file would be lost. */
static int is_mapped(struct target *target)
{
	struct stat state;
	if (target->mapping != NULL)
		return target->mapping != MAP_FAILED;
	target->mapping = MAP_FAILED;
	sigaction(SIGBUS, &(struct sigaction){ .sa_handler = abandon_store, .sa_flags = SA_NODEFER }, NULL);
	if (fstat(target->fd, &state) == 0 && (uint64_t)state.st_size >= target->end)
		target->mapping = mmap(NULL, (size_t)(target->end - target->start), PROT_WRITE, MAP_SHARED, target->fd,
		                       (off_t)target->start);
	return target->mapping != MAP_FAILED;
}

static __attribute__((noinline)) void store_bytes(uint8_t *to, const struct page_change *change, size_t from)
{
	for (size_t at = from; at < change->length; at += 8 - at % 8) {
		unsigned bits = change->mask[at / 8] >> at % 8;
		if (bits == UINT8_MAX)
			memcpy(to + at, change->bytes + at, 8);
		else
			for (; bits != 0; bits &= bits - 1)
				to[at + __builtin_ctz(bits)] = change->bytes[at + __builtin_ctz(bits)];
	}
}

/* Stores the changed bytes from this position on. Returns 0 after a SIGBUS, as on a full disk. */
static int try_store(const struct target *target, const struct page_change *change, size_t from)
{
	if (sigsetjmp(failed_store, 0) != 0) {
		is_storing = 0;
		return 0;
	}
	is_storing = 1;
	store_bytes(target->mapping + (change->offset - target->start), change, from);
	is_storing = 0;
	return 1;
}

/* A store causes no inotify event, so a request ends with a write of one run. Returns 0 or an errno. */
static int write_last(struct target *target, int ends_request)
{
	const struct page_change *change = &target->last;
	size_t from = ends_request ? next_run(change, find_bit(change, 0, 1)) : 0;
	int is_stored = has_many_runs(change) && is_mapped(target) && try_store(target, change, from);
	return write_runs(target->fd, change, is_stored ? from : change->length);
}

int merge_read_page(int fd, uint64_t offset, uint8_t page[PAGE_BYTES])
{
	memset(page, 0, PAGE_BYTES);
	int length = extents_read(fd, page, PAGE_BYTES, offset - offset % PAGE_BYTES);
	return length < 0 ? -length : 0;
}

static int is_changed(const struct page_change *change, size_t at)
{
	return change->mask[at / 8] >> at % 8 & 1;
}

/*
 * Guesses whether the host has used a mutex of glibc with PTHREAD_PROCESS_SHARED that is free at home. Either it holds
 * the mutex now, or it has left nothing but a dirty page.
 */
static int shows_used_mutex(const struct page_change *change, const uint8_t page[PAGE_BYTES])
{
	enum { USERS_AT = 12, KIND_AT = 16, MUTEX_BYTES = 40, SHARED = 0x80, TYPE_AND_ROBUST = 0x13 };
	static const uint8_t zeros[MUTEX_BYTES];
	int is_unchanged = find_bit(change, 0, 1) >= change->length;
	for (size_t at = 0; at + MUTEX_BYTES <= PAGE_BYTES; at += 8) {
		int is_free = (page[at + KIND_AT] & ~TYPE_AND_ROBUST) == SHARED &&
		              memcmp(page + at, zeros, KIND_AT) == 0 &&
		              memcmp(page + at + KIND_AT + 1, zeros, MUTEX_BYTES - KIND_AT - 1) == 0;
		if (is_free &&
		    (is_unchanged || (is_changed(change, at + USERS_AT) && change->bytes[at + USERS_AT] == 1 &&
		                      change->mask[at / 8] != 0 && change->mask[(at + KIND_AT) / 8] == 0)))
			return 1;
	}
	return 0;
}

/* Reads the next change and gives it its mask. Returns 0 or an errno. */
static int take_change(const struct target *target, struct page_change *change, const uint8_t **data,
                       const uint8_t *end)
{
	uint8_t page[PAGE_BYTES];
	const uint8_t *old = page + change->offset % PAGE_BYTES;
	uint64_t hash;
	int kind = page_change_decode(change, &hash, data, end);
	if (kind < 0 || (kind == CHANGE_NONE && target->has_used_mutex == NULL))
		return kind < 0 ? EINVAL : 0;
	int error = merge_read_page(target->fd, change->offset, page);
	if (error != 0)
		return error;
	if (kind == CHANGE_HASHED)
		return !page_change_compare(change, old) || extents_hash(page, PAGE_BYTES) == hash
		               ? 0
		               : HOMEFS_PAGE_CONFLICT;
	if (target->has_used_mutex != NULL && old == page)
		*target->has_used_mutex |= shows_used_mutex(change, page);
	return kind == CHANGE_NONE || hash == 0 || page_change_hash_replaced(change, old) == hash
	               ? 0
	               : HOMEFS_PAGE_CONFLICT;
}

static int merge_pages(struct target *target, uint64_t offset, const uint8_t *data, const uint8_t *end)
{
	int conflict = 0;
	for (struct page_change change = { .offset = offset }; change.offset < target->end;
	     change.offset += change.length) {
		change.length = length_in_page(change.offset, target->end);
		int error = take_change(target, &change, &data, end);
		if (error == 0 && find_bit(&change, 0, 1) < change.length) {
			error = write_last(target, 0);
			target->last = change;
		}
		if (error == HOMEFS_PAGE_CONFLICT)
			conflict = error;
		else if (error != 0)
			return error;
	}
	/* Storing the values that a file already has still changes its times. */
	if (target->last.length == 0)
		futimens(target->fd, NULL);
	int error = write_last(target, 1);
	return error != 0 ? error : conflict;
}

/*
 * The user's other servers must not write to the file between the check of a page and its change. If the file is on
 * homefs itself, the change may wait for the server below, whose file has the same inode number.
 */
static void lock_file(const struct identity *file, short type)
{
	static int locks = -1;
	uint64_t key = file->inode + (uint64_t)file->device * 0x9e3779b1;
	struct flock range = { .l_type = type, .l_start = (off_t)(key & INT32_MAX), .l_len = 1 };
	if (locks < 0)
		locks = notes_open_file("merges", O_RDWR);
	while (fcntl(locks, F_OFD_SETLKW, &range) < 0 && errno == EINTR)
		continue;
}

int merge_changes(const struct handle *handle, const struct request *request, int *has_used_mutex)
{
	const struct fuse_write_in *in = request->body;
	const uint8_t *data = (const uint8_t *)request->data;
	if (in->size > MAX_WRITE || in->offset > (uint64_t)INT64_MAX - in->size)
		return EINVAL;
	struct target target = { .fd = handle->fd,
		                 .start = in->offset - in->offset % PAGE_BYTES,
		                 .end = in->offset + in->size };
	target.has_used_mutex = has_used_mutex;
	lock_file(&handle->node->identity, F_WRLCK);
	int error = merge_pages(&target, in->offset, data, data + request->data_length);
	lock_file(&handle->node->identity, F_UNLCK);
	if (target.mapping != NULL && target.mapping != MAP_FAILED)
		munmap(target.mapping, (size_t)(target.end - target.start));
	return error;
}
