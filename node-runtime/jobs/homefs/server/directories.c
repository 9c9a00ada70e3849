/* Lists the directories that the host has open. */
#define _GNU_SOURCE
#include "directories.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../process.h"
#include "cache/proofs.h"
#include "confined/confinement.h"
#include "entries.h"
#include "handles.h"
#include "native/share-calls.h"
#include "volumes.h"

/*
 * glibc reads this much of a directory at once, and many programs rely on not meeting the names that they create
 * meanwhile. The host's kernel asks for less, so a handle keeps the rest.
 */
enum { BATCH_BYTES = 32 * 1024, MAX_SHARED_BATCHES = 64 };

struct listing_batch {
	/* From proofs_note_listing. */
	uint64_t stamp;
	/* The host's handle, which may be one of the client's own. */
	uint64_t handle;
	/* The last reply had the records from `start` up to `end`. */
	size_t start, end, length;
	/* Their `next` is the position that the host gets. */
	_Alignas(uint64_t) char records[BATCH_BYTES];
};

/*
 * ext4 gives a 32-bit program only the upper half of a hashed position, and FUSE cannot tell who is asking. So the host
 * gets that half, unless it is also the half of the entry before.
 */
static uint64_t shortened(uint64_t position, uint64_t before)
{
	return position >> 32 == before >> 32 ? position : position >> 32;
}

static uint64_t widened(uint64_t position)
{
	return position > INT32_MAX ? position : position == INT32_MAX ? INT64_MAX : position << 32;
}

/*
 * The kernel wants attributes with the first part of every listing, but with a later part only if a task has looked at
 * the files of the part before. So the first part has none, and is short.
 */
static size_t capacity_of(const struct fuse_read_in *in)
{
	size_t limit = entry_prefix_of(in) > 0 && in->offset == 0 ? PAGE_BYTES : MAX_REPLY;
	return in->size < limit ? in->size : limit;
}

size_t directories_put(const struct fuse_read_in *in, char *out, size_t used, const char *name, struct fuse_dirent head)
{
	size_t prefix = entry_prefix_of(in), start = used + prefix;
	size_t bytes = start > capacity_of(in) ? 0 : put_dirent(out + start, capacity_of(in) - start, name, head);
	if (bytes == 0)
		return 0;
	memset(out + used, 0, prefix);
	return prefix + bytes;
}

/* Saves the host the lookup of this name. */
static void describe(const struct request *listing, const char *name, void *out)
{
	struct fuse_entry_out entry;
	struct fuse_in_header head = *listing->head;
	struct request lookup = {
		.head = &head, .name = name, .node = listing->node, .fd = listing->fd, .out = &entry
	};
	head.opcode = FUSE_LOOKUP;
	if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || confinement_run(&lookup, entries_look_up_new) < 0)
		return;
	memcpy(out, &entry, sizeof entry);
	send_rights(lookup.subject);
}

/* Converts as many records as fit. The kernel asks again from the offset of the last one. */
static int convert(struct listing_batch *batch, size_t start, const struct request *request)
{
	const struct fuse_read_in *in = request->body;
	size_t used = 0;
	for (batch->start = batch->end = start; batch->end < batch->length;) {
		const struct directory_record *record = (const void *)(batch->records + batch->end);
		struct fuse_dirent head = { .ino = record->inode ^ node_inode_mask(request->node),
			                    .off = record->next,
			                    .type = record->type };
		size_t bytes = directories_put(in, request->out, used, record->name, head);
		if (bytes == 0)
			break;
		if (entry_prefix_of(in) > 0 && in->offset > 0)
			describe(request, record->name, (char *)request->out + used);
		used += bytes;
		batch->end += record->length;
	}
	return (int)used;
}

static void shorten_positions(struct listing_batch *batch, uint64_t before)
{
	for (size_t at = 0; at < batch->length;) {
		struct directory_record *record = (void *)(batch->records + at);
		uint64_t position = record->next;
		record->next = shortened(position, before);
		before = position;
		at += record->length;
	}
}

/* Returns a negative errno if it fails. */
static int read_batch(struct listing_batch *batch, const struct request *request)
{
	const struct fuse_read_in *in = request->body;
	batch->handle = in->fh;
	batch->start = batch->end = batch->length = 0;
	int fd = handle_duplicate(request->node, in->fh);
	if (fd < 0)
		return -errno;
	int is_hashed = volumes[request->node->volume].is_ext4 && lseek(fd, 0, SEEK_END) == INT64_MAX;
	int length = lseek(fd, (off_t)(is_hashed ? widened(in->offset) : in->offset), SEEK_SET) < 0
	                     ? -errno
	                     : checked(syscall(SYS_getdents64, fd, batch->records, BATCH_BYTES));
	close(fd);
	batch->length = length < 0 ? 0 : (size_t)length;
	if (is_hashed)
		shorten_positions(batch, widened(in->offset));
	return length;
}

/*
 * Returns where the request continues the last reply, or the batch's length. At any other position, the kernel may have
 * answered a rewind from its cache.
 */
static size_t find_sequel(const struct listing_batch *batch, const struct fuse_read_in *in)
{
	for (size_t at = batch->start; at < batch->end && in->fh == batch->handle && in->offset > 0;) {
		const struct directory_record *record = (const void *)(batch->records + at);
		at += record->length;
		if (record->next == in->offset)
			return at;
	}
	return batch->length;
}

/* The client opens the directories of the system and of installed software by itself, and reports no close. */
static struct listing_batch *batch_without_handle(uint64_t id)
{
	static struct listing_batch batches[MAX_SHARED_BATCHES];
	static unsigned turn;
	struct listing_batch *finished = NULL;
	for (struct listing_batch *each = batches; each < batches + MAX_SHARED_BATCHES; each++) {
		if (each->handle == id)
			return each;
		if (finished == NULL && each->end == each->length)
			finished = each;
	}
	return finished != NULL ? finished : &batches[turn++ % MAX_SHARED_BATCHES];
}

int directories_list(struct request *request)
{
	const struct fuse_read_in *in = request->body;
	struct handle *handle = handle_of(request->node, in->fh);
	int caches = handle == NULL || handle->caches;
	if (handle != NULL && handle->batch == NULL)
		handle->batch = allocate(sizeof *handle->batch);
	struct listing_batch *batch = handle == NULL ? batch_without_handle(in->fh) : handle->batch;
	size_t start = find_sequel(batch, in);
	if (start < batch->length) {
		if (caches)
			proofs_note_kept_listing(request->node, batch->stamp, &request->ticket);
		return convert(batch, start, request);
	}
	if (caches)
		batch->stamp = proofs_note_listing(request->node);
	int result = read_batch(batch, request);
	return result < 0 ? result : convert(batch, 0, request);
}
