/* Reads the caller's stdin for the job, and avoids consuming input that the job does not read. */
#define _GNU_SOURCE
#include "stdin.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../common/io.h"
#include "local.h"

enum { EXACT_STDIN_BYTES = 256 * 1024 };

static int copy[2] = { -1, -1 }; /* receives tee(2) copies, to peek at stdin without consuming it */
static uint64_t consumed;            /* the number of bytes really removed from stdin */
static off_t start = -1;         /* the initial offset of a file, or -1 */
static int own = -1;             /* the reopened file, so that reading ahead does not move the shared offset */

void stdin_open(struct source *source, int fd)
{
	struct stat state;
	source->fd = fd;
	start = lseek(fd, 0, SEEK_CUR);
	if (local_is_kind(fd, S_IFREG) && (own = open("/proc/self/fd/0", O_RDONLY | O_NOCTTY | O_CLOEXEC)) >= 0) {
		lseek(own, start, SEEK_SET);
		source->fd = own;
	}
	if (fstat(fd, &state) < 0 || !S_ISFIFO(state.st_mode) || pipe2(copy, O_CLOEXEC | O_NONBLOCK) < 0)
		copy[0] = -1;
}

/*
 * Peeking continues until all peeked bytes are consumed. They are still in the pipe and would otherwise be read twice.
 */
static int is_exact(const struct source *source)
{
	return copy[0] >= 0 && (consumed < EXACT_STDIN_BYTES || consumed < source->ring.end) && !source->ended;
}

int stdin_wanted(const struct source *source)
{
	return is_exact(source) ? consumed == source->ring.end : ring_space(&source->ring) > 0;
}

/* Copies the pipe's contents, which stay in the pipe until the job has read them. */
static ssize_t peek(struct source *source)
{
	ssize_t all = tee(source->fd, copy[1], ring_space(&source->ring), SPLICE_F_NONBLOCK);
	for (ssize_t left = all; left > 0;) {
		ssize_t n = ring_read(&source->ring, copy[0]);
		if (n <= 0)
			return -1;
		left -= n;
	}
	return all;
}

void stdin_read(struct source *source)
{
	int exact = is_exact(source);
	ssize_t n = exact ? peek(source) : ring_read(&source->ring, source->fd);
	if (n > 0 && !exact)
		consumed = source->ring.end;
	if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR)))
		return;
	source->ended = 1;
	source->fd = -1;
}

void stdin_taken(struct source *source)
{
	char bytes[4096];
	while (source->fd >= 0 && copy[0] >= 0 && consumed < source->ring.base) {
		uint64_t left = source->ring.base - consumed;
		ssize_t n = read_some(source->fd, bytes, left < sizeof bytes ? left : sizeof bytes);
		if (n <= 0)
			break;
		consumed += (uint64_t)n;
	}
}

void stdin_finish(const struct source *source, int fd)
{
	if (start >= 0 && (own < 0 || source->ring.base > 0))
		lseek(fd, start + (off_t)source->ring.base, SEEK_SET);
	start = -1;
}
