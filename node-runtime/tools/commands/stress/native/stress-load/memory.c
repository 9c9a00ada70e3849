/*
 * Grows to the size in its argument (MB), releases the upper half and grows again. The lower half is rewritten only now
 * and then, so a migration finds changed, unchanged and new pages. A unit of work is one block that is verified.
 */
#define _GNU_SOURCE
#include <sys/mman.h>

#include "native/records.h"
#include "load.h"

enum { BLOCK_BYTES = 256 * 1024, BLOCK_WORDS = BLOCK_BYTES / 8, BLOCKS_PER_MB = 4, MAX_MB = 1024, REWRITE_ONE_IN = 16 };

static struct block {
	uint64_t *words, key;
} blocks[MAX_MB * BLOCKS_PER_MB];
static size_t count, max_count;

static void start(char **args)
{
	long long megabytes = read_number(args[0], MAX_MB);
	if (megabytes < 1)
		fail("the size '%s' is not from 1 to %d MB", args[0], MAX_MB);
	max_count = (size_t)megabytes * BLOCKS_PER_MB;
}

static void rewrite(struct block *block, uint64_t key)
{
	pattern_fill(block->words, BLOCK_WORDS, block->key = key);
}

static void grow(uint64_t key)
{
	struct block *block = &blocks[count++];
	block->words = mmap(NULL, BLOCK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	must(block->words == MAP_FAILED ? -1 : 0, "mmap");
	expect_equal(block->words[key % BLOCK_WORDS], 0, "a word of new memory");
	rewrite(block, key);
}

static unsigned shrink_to(size_t wanted)
{
	unsigned released = 0;
	for (; count > wanted; released++) {
		struct block *block = &blocks[--count];
		pattern_check(block->words, BLOCK_WORDS, block->key, "memory");
		must(munmap(block->words, BLOCK_BYTES), "munmap");
	}
	return released;
}

static unsigned step(uint64_t number)
{
	unsigned released = count == max_count ? shrink_to(max_count / 2) : 0;
	grow(mix(number, 1));
	struct block *block = &blocks[mix(number, 2) % count];
	pattern_check(block->words, BLOCK_WORDS, block->key, "memory");
	if (number % REWRITE_ONE_IN == 0)
		rewrite(block, mix(number, 3));
	return released + 1;
}

static void finish(void)
{
	shrink_to(0);
}

const struct workload memory_workload = { "memory", 1, start, step, finish };
