/* Checks, data patterns and temporary directories for the workloads. */
#define _GNU_SOURCE
#include "load.h"

#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"

enum { MAX_DIRECTORIES = 3 };

uint64_t seed;
char proof[1100];

static const char *directories[MAX_DIRECTORIES];
static int directory_count;

void fail(const char *format, ...)
{
	char line[1024];
	va_list args;
	va_start(args, format);
	vsnprintf(line, sizeof line, format, args);
	va_end(args);
	/* One write, because a child may fail at the same moment. */
	fprintf(stderr, "%s\n", line);
	exit(1);
}

long must(long result, const char *what)
{
	if (result < 0)
		fail("%s: %s", what, strerror(errno));
	return result;
}

void expect_equal(uint64_t found, uint64_t expected, const char *what)
{
	if (found != expected)
		fail("%s is %llu instead of %llu", what, (unsigned long long)found, (unsigned long long)expected);
}

/* The finaliser of SplitMix64. */
static uint64_t scramble(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

uint64_t mix(uint64_t a, uint64_t b)
{
	return scramble(scramble(scramble(seed + 1) + a) + b);
}

void pattern_fill(uint64_t *words, size_t count, uint64_t key)
{
	for (size_t i = 0; i < count; i++)
		words[i] = scramble(key + i);
}

void pattern_check(const uint64_t *words, size_t count, uint64_t key, const char *what)
{
	for (size_t i = 0; i < count; i++)
		if (words[i] != scramble(key + i))
			fail("%s has %016llx instead of %016llx at byte %zu of a block", what, (unsigned long long)words[i],
			     (unsigned long long)scramble(key + i), i * sizeof *words);
}

void read_exactly(int fd, void *bytes, size_t length, const char *what)
{
	for (size_t done = 0; done < length;) {
		long count = must(read_some(fd, (char *)bytes + done, length - done), what);
		if (count == 0)
			fail("%s ends %zu bytes early", what, length - done);
		done += (size_t)count;
	}
}

static void remove_directories(void)
{
	for (int i = 0; i < directory_count; i++) {
		DIR *directory = opendir(directories[i]);
		for (struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;)
			if (entry->d_name[0] != '.')
				unlinkat(dirfd(directory), entry->d_name, 0);
		if (directory != NULL)
			closedir(directory);
		if (rmdir(directories[i]) == 0)
			continue;
		fprintf(stderr, "cannot remove %s: %s\n", directories[i], strerror(errno));
		directories[i] = NULL;
	}
	for (int i = 0; i < directory_count; i++)
		if (directories[i] == NULL)
			_exit(1);
}

const char *make_directory(const char *path)
{
	if (mkdir(path, 0700) < 0)
		fail("cannot create %s: %s", path, strerror(errno));
	if (directory_count == 0)
		atexit(remove_directories);
	return directories[directory_count++] = path;
}
