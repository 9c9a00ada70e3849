/* Reads the caller's input descriptors for the job, and avoids consuming input that the job does not read. */
#define _GNU_SOURCE
#include "inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/io.h"
#include "local.h"

static struct input {
	int is_open;
	int fd;            /* the caller's descriptor */
	int is_peeked;     /* it is a pipe, which tee(2) can read without consuming it */
	uint64_t consumed; /* the number of bytes really removed from it */
	off_t start;       /* the initial offset of a file, or -1 */
	int is_reopened;   /* the source reads a file of its own, so that reading ahead does not move the shared offset */
	uint64_t to_skip;
	int error;          /* the error that ended it */
	uint64_t failed_at; /* the number of bytes before that error */
	int has_old_shim;   /* it rejects an end with an error */
} inputs[CHANNELS];

static int is_short;

static int copy[2] = { -1, -1 }; /* receives the copies from tee(2), and is emptied after each */

void inputs_open(int channel)
{
	struct source *source = &sources[channel];
	struct input *input = &inputs[channel];
	char name[32];
	*input = (struct input){ .is_open = 1, .fd = source->fd, .start = lseek(source->fd, 0, SEEK_CUR) };
	snprintf(name, sizeof name, "/proc/self/fd/%d", input->fd);
	int own = local_is_kind(input->fd, S_IFREG) ? open(name, O_RDONLY | O_NOCTTY | O_CLOEXEC) : -1;
	if (own >= 0) {
		lseek(own, input->start, SEEK_SET);
		source->fd = own;
		input->is_reopened = 1;
	}
	input->is_peeked = local_is_kind(input->fd, S_IFIFO) && (copy[0] >= 0 || pipe2(copy, O_CLOEXEC | O_NONBLOCK) == 0);
}

/*
 * Peeking continues until all peeked bytes are consumed. They are still in the pipe and would otherwise be read twice.
 */
static int is_exact(int channel)
{
	const struct input *input = &inputs[channel];
	const struct source *source = &sources[channel];
	return input->is_peeked && (input->consumed < EXACT_INPUT_BYTES || input->consumed < source->ring.end) && !source->ended;
}

int inputs_wanted(int channel)
{
	const struct ring *ring = &sources[channel].ring;
	return inputs[channel].is_open && (is_exact(channel) ? inputs[channel].consumed == ring->end : ring_space(ring) > 0);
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

int inputs_resume(int channel, struct saved_input saved)
{
	struct input *input = &inputs[channel];
	if (saved.is_over) {
		*input = (struct input){ .start = -1, .error = saved.error > 0 ? saved.error : 0, .failed_at = saved.bytes };
		sources[channel].fd = -1;
		return 0;
	}
	input->has_old_shim = saved.error < 0;
	input->to_skip = saved.bytes;
	input->is_peeked &= saved.bytes == 0;
	return saved.bytes > 0 && (!input->is_open || isatty(input->fd)) ? -1 : 0;
}

int inputs_are_short(void)
{
	return is_short;
}

static void skip(struct input *input, int fd)
{
	static char bytes[65536];
	ssize_t n = read_some(fd, bytes, input->to_skip < sizeof bytes ? (size_t)input->to_skip : sizeof bytes);
	if (n > 0)
		input->to_skip -= (uint64_t)n;
	is_short |= n == 0 || (n < 0 && errno != EAGAIN);
}

/* No data is lost if a terminal has hung up, or if the descriptor is not for reading, like a listening socket. */
static int is_plain_end(const struct source *source, int error)
{
	if (error == EIO)
		return local_is_kind(source->fd, S_IFCHR);
	return source->ring.end == 0 && (error == ENOTCONN || error == EINVAL || error == EBADF) &&
	       !local_is_kind(source->fd, S_IFREG);
}

void inputs_read(int channel)
{
	struct source *source = &sources[channel];
	int exact = is_exact(channel);
	if (source->fd < 0) /* the job has closed it since the poll */
		return;
	if (inputs[channel].to_skip > 0)
		return skip(&inputs[channel], source->fd);
	ssize_t n = exact ? peek(source) : ring_read(&source->ring, source->fd);
	if (n > 0 && !exact)
		inputs[channel].consumed = source->ring.end;
	if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR)))
		return;
	int error = n < 0 ? errno : 0;
	if (!is_plain_end(source, error)) {
		inputs[channel].error = error;
		inputs[channel].failed_at = source->ring.end;
		/* The shim stores the error, so that a checkpoint has it for the next deputy. */
		source->error = inputs[channel].has_old_shim ? 0 : (uint8_t)error;
	}
	source->ended = 1;
	source->fd = -1;
}

int inputs_error(void)
{
	for (int i = 0; i < channel_count; i++)
		if (inputs[i].error != 0 && sources[i].ring.base >= inputs[i].failed_at)
			return inputs[i].error;
	return 0;
}

void inputs_taken(int channel)
{
	struct source *source = &sources[channel];
	struct input *input = &inputs[channel];
	char bytes[4096];
	while (source->fd >= 0 && input->is_peeked && input->consumed < source->ring.base) {
		uint64_t left = source->ring.base - input->consumed;
		ssize_t n = read_some(source->fd, bytes, left < sizeof bytes ? left : sizeof bytes);
		if (n <= 0)
			break;
		input->consumed += (uint64_t)n;
	}
}

static void finish(int channel)
{
	struct input *input = &inputs[channel];
	uint64_t taken = sources[channel].ring.base;
	if (input->is_open && input->start >= 0 && (!input->is_reopened || taken > 0))
		lseek(input->fd, input->start + (off_t)taken, SEEK_SET);
	input->start = -1;
}

void inputs_close(int channel)
{
	struct source *source = &sources[channel];
	finish(channel);
	if (inputs[channel].is_open)
		local_replace_with_null(inputs[channel].fd);
	source->fd = -1;
	source->ended = 1;
	source->ring.end = source->sent;
}

void inputs_finish(void)
{
	for (int i = 0; i < channel_count; i++)
		finish(i);
}
