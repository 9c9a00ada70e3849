/* Temporary files for the input that a resumed job needs again, and for the output that it repeats. */
#define _GNU_SOURCE
#include "scratch-file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

int scratch_create(const char *kind, char path[SCRATCH_PATH_BYTES])
{
	const char *directory = getenv("TMPDIR");
	if (directory == NULL || *directory == 0)
		directory = "/var/tmp";
	if (snprintf(path, SCRATCH_PATH_BYTES, "%s/plumpos-%s-XXXXXX", directory, kind) < SCRATCH_PATH_BYTES)
		return mkostemp(path, O_CLOEXEC);
	errno = ENAMETOOLONG;
	return -1;
}

int scratch_write(int fd, uint64_t at, const struct ring *ring, uint64_t from, uint64_t to)
{
	struct rlimit limit;
	const unsigned char *bytes;
	/* The SIGXFSZ of such a write would be forwarded to the job. */
	if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && at + (to - from) > limit.rlim_cur) {
		errno = EFBIG;
		return -1;
	}
	while (from < to) {
		size_t length = ring_peek(ring, from, &bytes);
		ssize_t n = pwrite(fd, bytes, length < to - from ? length : (size_t)(to - from), (off_t)at);
		if (n <= 0)
			return -1;
		from += (uint64_t)n;
		at += (uint64_t)n;
	}
	return 0;
}
