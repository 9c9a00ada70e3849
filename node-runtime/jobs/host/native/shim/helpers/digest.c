/* Implements `shim digest`. Checkpoints store the checksums, so their definition must not change. */
#define _GNU_SOURCE
#include "digest.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "../init/program.h"

enum { PIECE_BYTES = 65536 };

/* FNV-1a with 64 bits. */
#define FNV_BASIS 0xcbf29ce484222325ULL
#define FNV_PRIME 0x100000001b3ULL

static int add_range(int fd, uint64_t start, uint64_t end, uint64_t *sum)
{
	static unsigned char piece[PIECE_BYTES];
	while (start < end) {
		ssize_t n = pread(fd, piece, end - start < sizeof piece ? (size_t)(end - start) : sizeof piece,
		                  (off_t)start);
		if (n <= 0)
			return -1;
		for (ssize_t i = 0; i < n; i++)
			*sum = (*sum ^ piece[i]) * FNV_PRIME;
		start += (uint64_t)n;
	}
	return 0;
}

int digest_whole(int fd, uint64_t size, uint64_t *sum)
{
	*sum = FNV_BASIS;
	return add_range(fd, 0, size, sum);
}

static int add_contents(int fd, uint64_t size, uint64_t limit, uint64_t *sum)
{
	uint64_t gaps = limit / PIECE_BYTES - 1;
	if (size <= limit)
		return add_range(fd, 0, size, sum);
	for (uint64_t i = 0; i < gaps; i++) {
		uint64_t start = (size - PIECE_BYTES) / gaps * i;
		if (add_range(fd, start, start + PIECE_BYTES, sum) < 0)
			return -1;
	}
	return add_range(fd, size - PIECE_BYTES, size, sum);
}

static void digest(const char *request)
{
	uint64_t size, limit, sum = FNV_BASIS;
	int path_at = 0;
	int is_valid = sscanf(request, "%" SCNu64 ":%" SCNu64 ":%n", &size, &limit, &path_at) == 2 && path_at > 0 &&
	               limit >= PIECE_BYTES;
	/* The file may have been replaced by a FIFO. */
	int fd = is_valid ? open(request + path_at, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC) : -1;
	if (fd >= 0 && add_contents(fd, size, limit, &sum) == 0)
		printf("%016" PRIx64 "\n", sum);
	else
		puts("-");
	if (fd >= 0)
		close(fd);
}

int digest_files(struct spec *spec, char **args)
{
	(void)args;
	if (drop_privileges(spec) < 0)
		return 1;
	for (size_t i = 0; i < spec->args.count; i++)
		digest(spec->args.at[i]);
	return fflush(stdout) != 0;
}
