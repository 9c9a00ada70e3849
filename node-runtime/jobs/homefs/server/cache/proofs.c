/*
 * Proves at an open or a lock that the contents which the host has cached are still those of the file.
 *
 * A write through a mapping causes no event, and changes the file's times only if it makes a clean page dirty. So the
 * proof is a comparison of hashes. It need not be repeated for a quiet file: one that is watched, and whose pages were
 * clean during the comparison.
 */
#define _GNU_SOURCE
#include "proofs.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../process.h"
#include "../volumes.h"
#include "../workers.h"
#include "changes.h"
#include "host-cache.h"
#include "invalidations.h"
#include "lifetimes.h"
#include "native/clock.h"
#include "programs.h"

enum { MAX_WAITING = 4096 };
/* A thread takes longer to wake than this much takes to compare. */
enum { INLINE_BYTES = 128 * 1024 };
/* After this many comparisons, fetching a large file again would have been cheaper. Locks are more frequent than opens.
 */
enum { MAX_COMPARISONS = 32, LARGE_FOR_OPEN = 32 << 20, LARGE_FOR_LOCK = 1 << 20 };
/* By then the kernel has written a file's pages by itself, so that cleaning them takes no time. */
enum { WRITTEN_BACK_S = 35 };

/* The server does not see what a host reads from its cache. It assumes that a fetch takes this many times as long. */
enum { FETCH_FACTOR = 10 };

/* One proof of a node is compared at a time, and the others follow it. */
enum proof_state { FOLLOWING, AWAITING_READS, COMPARING };

struct proof {
	struct work work;
	struct list link;
	struct fuse_open_out out;
	int length;
	enum proof_state state;
	long long begun_at;
	/* Reads and proofs are numbered together. A comparison counts for the proofs up to its `last_read`. */
	uint64_t stamp, last_read;
	unsigned reads_left, count;
	struct extent *extents;
};

/* The proofs that have no answer yet. Each holds its node. */
static struct list waiting;
static unsigned waiting_count;
static uint64_t read_count;

/* A directory cannot be mapped, so its stamp is proof enough. */
static uint64_t listing_stamp(struct node *node)
{
	struct file_state state;
	int is_old = node_state(node, &state) == 0 && is_older((int64_t)state.attributes.ctime, TIMESTAMP_STEP_S);
	return is_old ? stamp_of(&state.attributes) : 0;
}

uint64_t proofs_note_listing(struct node *node)
{
	uint64_t stamp = listing_stamp(node);
	cache_on_listed(node, stamp);
	return stamp;
}

static void drop_contents(struct node *node)
{
	if (!programs_is_retired(node))
		invalidate_node(node, WITH_CONTENTS);
}

/* The kernel adds the part to the listing that all tasks share, but uses no listing that has lost its first page. */
void proofs_note_kept_listing(struct node *node, uint64_t stamp, struct ticket *ticket)
{
	int is_current = stamp != 0 && stamp == listing_stamp(node);
	if (!is_current) {
		drop_contents(node);
		ticket->flags |= FLAG_ORDERED;
	}
	cache_on_listed(node, is_current ? stamp : 0);
}

static int compare(struct work *work)
{
	struct proof *proof = (struct proof *)work;
	unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
	proof->begun_at = monotonic_ms();
	if (proof->stamp != 0 && sync_file_range(work->fd, 0, 0, flags) < 0)
		proof->stamp = 0;
	return extents_match(work->fd, proof->extents, proof->count);
}

static void lead(struct proof *proof);

static void answer(struct proof *proof)
{
	reply(&proof->work.ticket, proof->work.node, proof->length, &proof->out);
	list_remove(&proof->link);
	waiting_count--;
	node_release(proof->work.node);
}

/* A comparison may have passed a change that was made before a later open, unless it has left the file quiet. */
static void answer_followers(const struct proof *leader, int is_dropped)
{
	const struct node *node = leader->work.node;
	struct proof *next = NULL;

	LIST_EACH (link, &waiting) {
		struct proof *proof = LIST_ITEM(link, struct proof, link);
		if (proof->work.node != node)
			continue;
		if (!is_dropped && proof->last_read > leader->last_read &&
		    node->cache->contents.quiet_stamp != proof->stamp) {
			next = proof;
			continue;
		}
		answer(proof);
		close(proof->work.fd);
		free(proof);
	}
	if (next != NULL)
		lead(next);
}

static void conclude(struct work *work, int is_same)
{
	struct proof *proof = (struct proof *)work;
	struct node *node = work->node;
	changes_read(NULL);
	cache_on_compared(node, proof->begun_at, monotonic_ms());
	if (is_same <= 0)
		drop_contents(node);
	else
		cache_on_proved(node, proof->stamp);
	answer(proof);
	answer_followers(proof, is_same <= 0);
	free(proof->extents);
}

static int can_become_quiet(const struct node *node)
{
	return node->watch >= 0 && volumes[node->volume].dates_mapped_writes &&
	       is_older(node->cache->changed_at, WRITTEN_BACK_S);
}

static void submit(struct proof *proof)
{
	struct node *node = proof->work.node;
	const struct cached_contents *cached = &node->cache->contents;
	if (cached->pending_reads > 0 || !can_become_quiet(node))
		proof->stamp = 0;
	proof->count = cached->count;
	proof->work.bytes = cached->count * sizeof *cached->extents;
	proof->extents = allocate(proof->work.bytes + 1);
	if (cached->count > 0)
		memcpy(proof->extents, cached->extents, proof->work.bytes);
	if (cached->is_unprovable)
		drop_contents(node);
	proof->state = COMPARING;
	workers_add(&proof->work);
}

static void lead(struct proof *proof)
{
	proof->state = AWAITING_READS;
	proof->last_read = read_count;
	if ((proof->reads_left = proof->work.node->cache->contents.pending_reads) == 0)
		submit(proof);
}

static int has_proof(const struct node *node)
{
	LIST_EACH (link, &waiting)
		if (LIST_ITEM(link, struct proof, link)->work.node == node)
			return 1;
	return 0;
}

/* A job may look at the start of a file before it opens it again to read it, so only the next job decides. */
void proofs_note_open(struct node *node, uint32_t job)
{
	const struct cached_contents *cached = &node->cache->contents;
	int is_unused = node->opened[O_RDONLY] + node->opened[O_RDWR] == 1 && (job == 0 || job != cached->reader);

	if (is_unused && cached->bytes > LARGE_FOR_OPEN && cached->quiet_stamp == 0 && cached->saved_ms < 0)
		drop_contents(node);
	cache_on_read_open(node, job);
}

void proofs_note_use(struct node *node, long long opened_at)
{
	long long compared_at = node->cache->contents.compared_at;

	if (compared_at != 0)
		cache_on_read_close(
			node, FETCH_FACTOR * (monotonic_ms() - (opened_at > compared_at ? opened_at : compared_at)));
}

uint64_t proofs_begin_read(struct node *node)
{
	cache_on_read_begun(node);
	return ++read_count;
}

void proofs_end_read(struct node *node, uint64_t number, const struct extent *extent)
{
	cache_on_read_ended(node, extent);
	LIST_EACH (link, &waiting) {
		struct proof *proof = LIST_ITEM(link, struct proof, link);
		if (proof->work.node == node && proof->state == AWAITING_READS && number <= proof->last_read &&
		    --proof->reads_left == 0)
			submit(proof);
	}
}

static int is_worth_comparing(struct node *node, int is_lock)
{
	const struct cached_contents *cached = &node->cache->contents;
	if (cached->is_unprovable)
		return 0;
	if (cached->bytes > (is_lock ? LARGE_FOR_LOCK : LARGE_FOR_OPEN) && !has_proof(node)) {
		cache_on_costly_proof(node);
		if (cached->comparisons > MAX_COMPARISONS)
			return 0;
	}
	return waiting_count < MAX_WAITING && workers_have_room();
}

int proofs_check(struct node *node, uint64_t stamp, const struct ticket *ticket, const struct fuse_open_out *out)
{
	const struct cached_contents *cached = &node->cache->contents;
	int length = out == NULL ? 0 : sizeof *out;
	if (!cache_has_contents(node) || cached->quiet_stamp == stamp)
		return length;
	int fd = is_worth_comparing(node, out == NULL) ? reopen_node(node, O_RDONLY) : -1;
	if (fd < 0 || (cached->pending_reads == 0 && cached->bytes <= INLINE_BYTES && !can_become_quiet(node))) {
		if (fd < 0 || !extents_match(fd, cached->extents, cached->count))
			drop_contents(node);
		else
			cache_on_proved(node, 0);
		close(fd);
		return length;
	}
	struct proof *proof = allocate(sizeof *proof);
	*proof = (struct proof){ .length = length, .stamp = stamp, .last_read = ++read_count };
	proof->work = (struct work){ .run = compare, .finish = conclude, .ticket = *ticket, .node = node, .fd = fd };
	proof->out = out == NULL ? proof->out : *out;
	int is_first = !has_proof(node);
	node_hold(node);
	list_add(&waiting, &proof->link);
	waiting_count++;
	if (is_first)
		lead(proof);
	return NO_REPLY;
}

/*
 * Once its pages are clean, a store changes a file's stamp, so an old file is checked only once. Some file systems do
 * not promise that, and there it is checked each time.
 */
void proofs_check_now(struct node *node, int fd)
{
	const struct cached_contents *cached = &node->cache->contents;
	struct file_state state;
	if (!cache_has_contents(node) || node_state(node, &state) < 0)
		return;
	uint64_t stamp = stamp_of(&state.attributes);
	if (stamp == cached->quiet_stamp || stamp == node->settled_stamp)
		return;
	if (is_older((int64_t)state.attributes.ctime, WRITTEN_BACK_S) && volumes[node->volume].dates_mapped_writes &&
	    sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE) == 0)
		node->settled_stamp = stamp;
	if (cached->pending_reads > 0 || !is_worth_comparing(node, 1) ||
	    !extents_match(fd, cached->extents, cached->count))
		drop_contents(node);
}
