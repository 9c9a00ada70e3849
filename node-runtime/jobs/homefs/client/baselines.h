/* Stores the baselines of a host's pages: what each page would hold if nothing had been written through a mapping. */
#ifndef HOMEFS_BASELINES_H
#define HOMEFS_BASELINES_H

#include "../list.h"
#include "../protocol.h"

enum { CHUNK_PAGES = 16, CHUNK_BYTES = CHUNK_PAGES * PAGE_BYTES };

/* A page that repeats eight bytes, as a hole does, needs no copy. */
enum baseline_kind { BASELINE_UNKNOWN, BASELINE_HASH, BASELINE_PATTERN, BASELINE_COPY };

/* A file whose cached pages have baselines. */
struct tracked_file {
	/* The chunks, and those of them that have copies. The most recently used ones come first. */
	struct list link, chunks, copied;
	/* The chunks that have `flushed_pages`. */
	struct list flushed;
	unsigned chunk_count, copied_count;
	/* The handles that are open for reading and writing. Without one the file is idle. */
	unsigned handle_count;
	uint32_t slot;
	uint8_t volume;
	/* The kernel has dropped the pages that it had before the tracking began. */
	uint8_t is_complete;
	uint8_t is_written, has_plain_writes, has_lost_copies;
};

struct chunk {
	struct list by_offset, by_use, by_copy_use, by_flush;
	struct tracked_file *file;
	uint64_t offset;
	/* The hash or the pattern of each page. */
	uint64_t values[CHUNK_PAGES];
	uint8_t kinds[CHUNK_PAGES], *copies;
	/* A range of one page, counted from `offset`. See baseline_note_tail. */
	uint32_t tail_start, tail_end;
	/* One bit for each page that was written back since the last fsync. */
	uint16_t flushed_pages;
	/* One bit for each page whose baseline may lack one of the host's own writes. */
	uint16_t lagging_pages;
	/* The kernel was told to drop these pages, and none has been used since. */
	uint8_t is_dropping;
};

/* The idle files have the most recently closed one first. */
extern struct list open_files, idle_files;
extern unsigned total_chunks, total_copied;

/* Returns NULL if the file is not tracked. */
struct tracked_file *baselines_file(uint64_t slot);
struct tracked_file *baselines_add_file(unsigned volume, uint32_t slot);
void baselines_remove_file(struct tracked_file *file);

/* Here and below, `offset` stands for the page that contains it. Returns NULL if that has no chunk. */
struct chunk *baselines_chunk(const struct tracked_file *file, uint64_t offset);
void baselines_remove_chunk(struct chunk *chunk);

/* Replaces the chunk's copies by hashes. */
void baselines_drop_copies(struct chunk *chunk);

enum baseline_kind baseline_kind(const struct tracked_file *file, uint64_t offset);

/* Returns 0 unless the kind is BASELINE_HASH. */
uint64_t baseline_hash(const struct tracked_file *file, uint64_t offset);

/* Returns whether the bytes of the baseline are known, and has copied them to `page` then. */
int baseline_get(const struct tracked_file *file, uint64_t offset, uint8_t page[PAGE_BYTES]);
void baseline_set(struct tracked_file *file, uint64_t offset, const uint8_t page[PAGE_BYTES]);

/* Home's page can differ from a lagging baseline although nobody else has changed it. */
void baseline_set_lagging(struct tracked_file *file, uint64_t offset, int is_lagging);
int baseline_is_lagging(const struct tracked_file *file, uint64_t offset);

/* Notes that the kernel has written the page back. */
void baseline_note_flush(struct tracked_file *file, uint64_t offset);

/* Notes that the kernel has put these bytes into one page. */
void baseline_update(struct tracked_file *file, uint64_t offset, const uint8_t *bytes, size_t length);

/*
 * After a file has grown at home, its last page can hold data beyond the size that the kernel knows. Newer kernels
 * clear that tail at a writeback, and when the file is extended. Those zeros are not the job's, so they must not go
 * home.
 */
void baseline_note_tail(struct tracked_file *file, uint64_t size);

#endif
