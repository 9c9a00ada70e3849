/* Stores the baselines of a host's pages. See "Mapped files" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "baselines.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "../extents.h"
#include "../process.h"

enum { BUCKETS = sizeof(long) == 4 ? 1 << 13 : 1 << 17, MAX_SPARES = sizeof(long) == 4 ? 2 : 16 };

struct list open_files, idle_files;
unsigned total_chunks, total_copied;

static struct tracked_file *files[MAX_NODES];
static struct list by_offset[BUCKETS];
/* Copies are mapped, so that freeing them returns the memory. A few are reused, which saves their page faults. */
static uint8_t *spares[MAX_SPARES];
static unsigned spare_count;

static size_t page_of(uint64_t offset)
{
	return offset % CHUNK_BYTES / PAGE_BYTES;
}

static struct list *bucket_of(const struct tracked_file *file, uint64_t offset)
{
	return &by_offset[(offset / CHUNK_BYTES + file->slot * 0x9e3779b1ULL) % (BUCKETS - 1)];
}

struct tracked_file *baselines_file(uint64_t slot)
{
	return slot < MAX_NODES ? files[slot] : NULL;
}

struct tracked_file *baselines_add_file(unsigned volume, uint32_t slot)
{
	struct tracked_file *file = files[slot] = allocate(sizeof *file);
	file->slot = slot;
	file->volume = (uint8_t)volume;
	return file;
}

void baselines_remove_file(struct tracked_file *file)
{
	LIST_EACH (link, &file->chunks)
		baselines_remove_chunk(LIST_ITEM(link, struct chunk, by_use));
	list_remove(&file->link);
	files[file->slot] = NULL;
	free(file);
}

struct chunk *baselines_chunk(const struct tracked_file *file, uint64_t offset)
{
	const struct list *bucket = bucket_of(file, offset);
	LIST_EACH (link, bucket) {
		struct chunk *chunk = LIST_ITEM(link, struct chunk, by_offset);
		if (chunk->file == file && chunk->offset == offset - offset % CHUNK_BYTES)
			return chunk;
	}
	return NULL;
}

static struct chunk *use_chunk(struct tracked_file *file, uint64_t offset)
{
	struct chunk *chunk = baselines_chunk(file, offset);
	if (chunk == NULL) {
		chunk = allocate(sizeof *chunk);
		chunk->file = file;
		chunk->offset = offset - offset % CHUNK_BYTES;
		list_add(bucket_of(file, offset), &chunk->by_offset);
		file->chunk_count++;
		total_chunks++;
	}
	chunk->is_dropping = 0;
	list_add(&file->chunks, &chunk->by_use);
	return chunk;
}

/* Returns NULL if there is no memory. */
static uint8_t *use_copies(struct chunk *chunk)
{
	if (chunk->copies == NULL) {
		int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE;
		void *memory = spare_count > 0 ? spares[--spare_count]
		                               : mmap(NULL, CHUNK_BYTES, PROT_READ | PROT_WRITE, flags, -1, 0);
		if (memory == MAP_FAILED)
			return NULL;
		chunk->copies = memory;
		chunk->file->copied_count++;
		total_copied++;
	}
	list_add(&chunk->file->copied, &chunk->by_copy_use);
	return chunk->copies;
}

static void free_copies(struct chunk *chunk)
{
	if (chunk->copies == NULL)
		return;
	if (spare_count < MAX_SPARES)
		spares[spare_count++] = chunk->copies;
	else
		munmap(chunk->copies, CHUNK_BYTES);
	chunk->copies = NULL;
	list_remove(&chunk->by_copy_use);
	chunk->file->copied_count--;
	total_copied--;
}

void baselines_remove_chunk(struct chunk *chunk)
{
	free_copies(chunk);
	list_remove(&chunk->by_offset);
	list_remove(&chunk->by_use);
	list_remove(&chunk->by_flush);
	chunk->file->chunk_count--;
	total_chunks--;
	free(chunk);
}

void baselines_drop_copies(struct chunk *chunk)
{
	for (size_t i = 0; i < CHUNK_PAGES; i++) {
		if (chunk->kinds[i] != BASELINE_COPY)
			continue;
		chunk->kinds[i] = BASELINE_HASH;
		chunk->values[i] = extents_hash(chunk->copies + i * PAGE_BYTES, PAGE_BYTES);
	}
	chunk->file->has_lost_copies = 1;
	free_copies(chunk);
}

enum baseline_kind baseline_kind(const struct tracked_file *file, uint64_t offset)
{
	const struct chunk *chunk = baselines_chunk(file, offset);
	return chunk == NULL ? BASELINE_UNKNOWN : chunk->kinds[page_of(offset)];
}

uint64_t baseline_hash(const struct tracked_file *file, uint64_t offset)
{
	const struct chunk *chunk = baselines_chunk(file, offset);
	return chunk != NULL && chunk->kinds[page_of(offset)] == BASELINE_HASH ? chunk->values[page_of(offset)] : 0;
}

int baseline_get(const struct tracked_file *file, uint64_t offset, uint8_t page[PAGE_BYTES])
{
	const struct chunk *chunk = baselines_chunk(file, offset);
	size_t index = page_of(offset);
	if (chunk == NULL || chunk->kinds[index] == BASELINE_UNKNOWN || chunk->kinds[index] == BASELINE_HASH)
		return 0;
	if (chunk->kinds[index] == BASELINE_COPY)
		memcpy(page, chunk->copies + index * PAGE_BYTES, PAGE_BYTES);
	else
		for (size_t at = 0; at < PAGE_BYTES; at += sizeof(uint64_t))
			memcpy(page + at, &chunk->values[index], sizeof(uint64_t));
	return 1;
}

void baseline_set(struct tracked_file *file, uint64_t offset, const uint8_t page[PAGE_BYTES])
{
	struct chunk *chunk = use_chunk(file, offset);
	size_t index = page_of(offset);
	if (memcmp(page, page + sizeof(uint64_t), PAGE_BYTES - sizeof(uint64_t)) == 0) {
		chunk->kinds[index] = BASELINE_PATTERN;
		memcpy(&chunk->values[index], page, sizeof(uint64_t));
	} else if (use_copies(chunk) != NULL) {
		chunk->kinds[index] = BASELINE_COPY;
		memcpy(chunk->copies + index * PAGE_BYTES, page, PAGE_BYTES);
	} else {
		chunk->kinds[index] = BASELINE_HASH;
		chunk->values[index] = extents_hash(page, PAGE_BYTES);
	}
}

void baseline_note_flush(struct tracked_file *file, uint64_t offset)
{
	struct chunk *chunk = use_chunk(file, offset);
	chunk->flushed_pages |= 1U << page_of(offset);
	list_add(&file->flushed, &chunk->by_flush);
}

void baseline_set_lagging(struct tracked_file *file, uint64_t offset, int is_lagging)
{
	struct chunk *chunk = baselines_chunk(file, offset);
	unsigned bit = 1U << page_of(offset);
	if (chunk != NULL)
		chunk->lagging_pages =
			(uint16_t)(is_lagging ? chunk->lagging_pages | bit : chunk->lagging_pages & ~bit);
}

int baseline_is_lagging(const struct tracked_file *file, uint64_t offset)
{
	const struct chunk *chunk = baselines_chunk(file, offset);
	return chunk != NULL && (chunk->lagging_pages >> page_of(offset) & 1);
}

void baseline_update(struct tracked_file *file, uint64_t offset, const uint8_t *bytes, size_t length)
{
	uint8_t page[PAGE_BYTES];
	struct chunk *chunk = baselines_chunk(file, offset);
	if (length == PAGE_BYTES) {
		if (chunk != NULL && page_of(chunk->tail_start) == page_of(offset))
			chunk->tail_end = 0;
		baseline_set(file, offset, bytes);
	} else if (baseline_get(file, offset, page)) {
		memcpy(page + offset % PAGE_BYTES, bytes, length);
		baseline_set(file, offset, page);
	} else if (chunk != NULL) {
		chunk->kinds[page_of(offset)] = BASELINE_UNKNOWN;
	}
}

void baseline_note_tail(struct tracked_file *file, uint64_t size)
{
	uint8_t page[PAGE_BYTES];
	uint32_t start = size % PAGE_BYTES, end = PAGE_BYTES;
	struct chunk *chunk = start == 0 ? NULL : baselines_chunk(file, size);
	if (chunk == NULL || !baseline_get(file, size, page))
		return;
	while (end > start && page[end - 1] == 0)
		end--;
	if (end == start)
		return;
	chunk->tail_start = size % CHUNK_BYTES;
	chunk->tail_end = chunk->tail_start + end - start;
}
