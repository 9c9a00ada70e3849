/* Limits the memory that baselines take. The largest file pays first, so that it cannot crowd out a small one. */
#define _GNU_SOURCE
#include "baseline-budget.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "baselines.h"
#include "invalidation-queues.h"
#include "native/clock.h"
#include "native/io.h"
#include "page-drops.h"

/* The copies get a sixteenth of the available memory, between 1 MB and 1 GB. All numbers count chunks. */
enum { COPIES_DIVISOR = 16, MIN_COPIED = 16, MAX_COPIED = 16384 };
/* The kernel does not tell when it drops a page. The chunks cover four times the RAM, and take 1.5% of it. */
enum { CHUNKS_FACTOR = 4, MIN_CHUNKS = 512, MIN_DROPPED = 128, MAX_DROPPED = 4096 };
enum { REVIEW_INTERVAL_MS = 1000 };

static uint64_t max_copied = MIN_COPIED, max_chunks = MIN_CHUNKS;
static uint32_t dropping_slot;

static uint64_t clamp(uint64_t value, uint64_t min, uint64_t max)
{
	return value < min ? min : value > max ? max : value;
}

static uint64_t chunks_in(const char *meminfo, const char *field)
{
	const char *line = strstr(meminfo, field);
	return line == NULL ? 0 : strtoull(line + strlen(field), NULL, 10) / (CHUNK_BYTES / 1024);
}

static void review_limits(void)
{
	static long long next_at;
	if (time_until(next_at) > 0)
		return;
	next_at = monotonic_ms() + REVIEW_INTERVAL_MS;
	char text[256] = "";
	int fd = open("/proc/meminfo", O_RDONLY | O_CLOEXEC);
	read_some(fd, text, sizeof text - 1);
	close(fd);
	max_copied = clamp((chunks_in(text, "MemAvailable:") + total_copied) / COPIES_DIVISOR, MIN_COPIED, MAX_COPIED);
	max_chunks = clamp(chunks_in(text, "MemTotal:") * CHUNKS_FACTOR, MIN_CHUNKS, UINT32_MAX);
}

static unsigned copied_count(const struct tracked_file *file)
{
	return file->copied_count;
}

static unsigned chunk_count(const struct tracked_file *file)
{
	return file->chunk_count;
}

/*
 * Returns the oldest idle file that has something to free, or else the open file that has most. It removes the empty
 * idle files on its way, so that no later search has to pass them again.
 */
static struct tracked_file *choose_file(unsigned (*count)(const struct tracked_file *))
{
	for (struct list *link = idle_files.previous; link != NULL && link != &idle_files;) {
		struct tracked_file *file = LIST_ITEM(link, struct tracked_file, link);
		link = link->previous;
		if (count(file) > 0)
			return file;
		if (file->chunk_count == 0)
			baselines_remove_file(file);
	}
	struct tracked_file *largest = LIST_ITEM(open_files.next, struct tracked_file, link);
	LIST_EACH (link, &open_files)
		if (count(LIST_ITEM(link, struct tracked_file, link)) > count(largest))
			largest = LIST_ITEM(link, struct tracked_file, link);
	return largest;
}

/* An idle file gets new copies by being read again after its next open. That would not help one that is too large. */
static void free_some_copies(void)
{
	struct tracked_file *file = choose_file(copied_count);
	if (file->handle_count == 0 && !file->has_lost_copies)
		baselines_remove_file(file);
	else
		baselines_drop_copies(LIST_ITEM(file->copied.previous, struct chunk, by_copy_use));
}

/* A chunk can go once the kernel has dropped its pages. */
static void begin_dropping(struct tracked_file *file)
{
	uint64_t left = clamp(total_chunks - max_chunks, MIN_DROPPED, MAX_DROPPED);
	for (struct list *link = file->chunks.previous; link != &file->chunks && left-- > 0; link = link->previous) {
		struct chunk *chunk = LIST_ITEM(link, struct chunk, by_use);
		chunk->is_dropping = 1;
		page_drops_add(file, chunk->offset, CHUNK_BYTES);
	}
	page_drops_await_writeback(file);
	dropping_slot = file->slot;
}

static void finish_dropping(void)
{
	struct tracked_file *file = baselines_file(dropping_slot);
	dropping_slot = 0;
	while (file != NULL && file->chunk_count > 0) {
		struct chunk *oldest = LIST_ITEM(file->chunks.previous, struct chunk, by_use);
		if (!oldest->is_dropping)
			return;
		baselines_remove_chunk(oldest);
	}
}

long baseline_budget_enforce(void)
{
	if (dropping_slot != 0 && !queue_is_busy(dropping_slot))
		finish_dropping();
	if (total_copied <= MIN_COPIED && total_chunks <= MIN_CHUNKS)
		return -1;
	review_limits();
	while (total_copied > max_copied)
		free_some_copies();
	while (total_chunks > max_chunks && dropping_slot == 0) {
		struct tracked_file *file = choose_file(chunk_count);
		if (file->handle_count == 0)
			baselines_remove_file(file);
		else
			begin_dropping(file);
	}
	return REVIEW_INTERVAL_MS;
}

int baseline_budget_is_dropping(uint32_t slot)
{
	return slot == dropping_slot;
}
