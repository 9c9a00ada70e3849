/*
 * Copies a file from home to two directories in /mfs and back, and verifies each copy as it reads it. The arguments
 * are the three directories to create, home's first. A unit of work is one kB that is copied.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"
#include "load.h"

enum {
	PLACES = 3,
	BLOCK_WORDS = 8192,
	/* The last block is short, and does not end at a page boundary. */
	FILE_WORDS = 8 * BLOCK_WORDS + 1001,
};

static char paths[PLACES][PATH_MAX];

static void start(char **args)
{
	for (int i = 0; i < PLACES; i++)
		snprintf(paths[i], sizeof paths[i], "%s/data", make_directory(args[i]));
}

/* Moves the file's content. Without `from` it is generated, and without `to` it is only verified. */
static void transfer(const char *from, const char *to, uint64_t number)
{
	static uint64_t block[BLOCK_WORDS];
	int in = from == NULL ? -1 : (int)must(open(from, O_RDONLY), from);
	int out = to == NULL ? -1 : (int)must(open(to, O_WRONLY | O_CREAT | O_EXCL, 0600), to);
	for (size_t done = 0; done < FILE_WORDS; done += BLOCK_WORDS) {
		size_t words = FILE_WORDS - done < BLOCK_WORDS ? FILE_WORDS - done : BLOCK_WORDS;
		if (from == NULL)
			pattern_fill(block, words, mix(number, done));
		else
			read_exactly(in, block, words * sizeof *block, from);
		pattern_check(block, words, mix(number, done), from == NULL ? "memory" : from);
		if (to != NULL)
			must(write_all(out, block, words * sizeof *block), to);
	}
	if (to != NULL)
		must(close(out), to);
	if (from == NULL)
		return;
	if (must(read_some(in, block, 1), from) != 0)
		fail("%s is too long", from);
	close(in);
	must(unlink(from), from);
}

static unsigned step(uint64_t number)
{
	transfer(NULL, paths[0], number);
	for (int i = 0; i < PLACES; i++)
		transfer(paths[i], paths[(i + 1) % PLACES], number);
	transfer(paths[0], NULL, number);
	return PLACES * FILE_WORDS * sizeof(uint64_t) / 1024;
}

const struct workload files_workload = { "files", PLACES, start, step, NULL };
