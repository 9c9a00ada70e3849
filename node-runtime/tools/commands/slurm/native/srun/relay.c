/* Passes srun's stdin to several tasks, and their output on in whole lines. A single task uses its files directly. */
#define _GNU_SOURCE
#include "relay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "native/text.h"
#include "report.h"

enum { BUFFER_BYTES = 65536 };
/* A process that a task has left behind, such as tee, may still print for this long. */
enum { LINGER_MS = 1000 };
/* The time that a slow reader takes for this much of such output does not count. */
enum { LINGER_BYTES = 1 << 20 };

struct output {
	int from, to, rank, is_inside_line;
	size_t length;
	char bytes[BUFFER_BYTES];
};

struct input {
	int fd;
	size_t sent;
};

static const struct options *given;
static struct output *outputs;
static struct input *inputs;
static char chunk[BUFFER_BYTES];
static size_t chunk_length;
static int has_failed;

static void close_end(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

int relay_open(const struct options *options)
{
	given = options;
	outputs = allocate(2 * options->tasks, sizeof *outputs);
	inputs = allocate(options->tasks, sizeof *inputs);
	for (int i = 0; i < 2 * options->tasks; i++)
		outputs[i].from = inputs[i / 2].fd = -1;
	return 3 * options->tasks + 1;
}

/* Returns the task's end, and stores ours. */
static int open_pipe(int *ours, int task_reads)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) < 0)
		refuse("Unable to create step: %s", strerror(errno));
	*ours = ends[task_reads];
	fcntl(*ours, F_SETFL, O_NONBLOCK);
	return ends[!task_reads];
}

void relay_connect(int rank, int fds[3])
{
	if (given->tasks > 1 && fds[0] == STDIN_FILENO)
		fds[0] = open_pipe(&inputs[rank].fd, 1);
	for (int fd = 1; fd <= 2 && (given->tasks > 1 || given->labels); fd++) {
		struct output *output = &outputs[2 * rank + fd - 1];
		output->to = fds[fd];
		output->rank = rank;
		fds[fd] = open_pipe(&output->from, 0);
	}
}

static void add_labelled(struct text *text, struct output *output, size_t length)
{
	char label[32];
	int width = snprintf(label, sizeof label, "%d", given->tasks - 1);
	snprintf(label, sizeof label, "%*d: ", width, output->rank);
	for (const char *at = output->bytes, *end = at + length, *next; at < end; at = next) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));
		next = newline == NULL ? end : newline + 1;
		text_add(text, label, output->is_inside_line ? 0 : strlen(label));
		text_add(text, at, (size_t)(next - at));
		output->is_inside_line = newline == NULL;
	}
}

/* Writes the first bytes of the buffer. After an error, the task's next write raises SIGPIPE. */
static void pass_on(struct output *output, size_t length)
{
	struct text text = { 0 };
	if (given->labels)
		add_labelled(&text, output, length);
	const char *bytes = given->labels ? text.bytes : output->bytes;
	if (text.failed || write_all(output->to, bytes, given->labels ? text.length : length) < 0) {
		if (errno != EPIPE && !has_failed)
			report_error("the output of task %d could not be written: %s", output->rank, strerror(errno));
		has_failed |= errno != EPIPE;
		close_end(&output->from);
		length = output->length;
	}
	free(text.bytes);
	output->length -= length;
	memmove(output->bytes, output->bytes + length, output->length);
}

static void end_output(struct output *output)
{
	if (given->labels && (output->length > 0 || output->is_inside_line))
		output->bytes[output->length++] = '\n';
	if (output->length > 0)
		pass_on(output, output->length);
	close_end(&output->from);
}

/* Returns the number of bytes that it has read. The buffer is never left full. */
static ssize_t read_output(struct output *output)
{
	ssize_t count = read_some(output->from, output->bytes + output->length, BUFFER_BYTES - output->length);
	if (count == 0 || (count < 0 && errno != EAGAIN))
		end_output(output);
	if (count <= 0)
		return 0;
	output->length += (size_t)count;
	const char *newline = memrchr(output->bytes, '\n', output->length);
	if (given->is_unbuffered || (newline == NULL && output->length == BUFFER_BYTES))
		pass_on(output, output->length);
	else if (newline != NULL)
		pass_on(output, (size_t)(newline - output->bytes) + 1);
	return count;
}

void relay_poll(struct pollfd *fds)
{
	int readers = 0, unsent = 0;
	for (int i = 0; i < 2 * given->tasks; i++)
		*fds++ = (struct pollfd){ .fd = outputs[i].from, .events = POLLIN };
	for (int i = 0; i < given->tasks; i++) {
		int lacks_bytes = inputs[i].fd >= 0 && inputs[i].sent < chunk_length;
		readers += inputs[i].fd >= 0;
		unsent += lacks_bytes;
		*fds++ = (struct pollfd){ .fd = lacks_bytes ? inputs[i].fd : -1, .events = POLLOUT };
	}
	*fds = (struct pollfd){ .fd = readers > 0 && unsent == 0 ? STDIN_FILENO : -1, .events = POLLIN };
}

static void read_input(void)
{
	ssize_t count = read_some(STDIN_FILENO, chunk, sizeof chunk);
	if (count < 0 && errno == EAGAIN)
		return;
	if (count < 0 && errno != EBADF) {
		report_error("stdin could not be read: %s", strerror(errno));
		has_failed = 1;
	}
	chunk_length = count < 0 ? 0 : (size_t)count;
	for (int i = 0; i < given->tasks; i++) {
		inputs[i].sent = 0;
		if (count <= 0)
			close_end(&inputs[i].fd);
	}
}

static void write_input(struct input *input)
{
	ssize_t count = write(input->fd, chunk + input->sent, chunk_length - input->sent);
	if (count >= 0)
		input->sent += (size_t)count;
	else if (errno != EAGAIN && errno != EINTR)
		close_end(&input->fd);
}

void relay_serve(const struct pollfd *fds)
{
	for (int i = 0; i < 2 * given->tasks; i++)
		if (fds++->revents != 0)
			read_output(&outputs[i]);
	for (int i = 0; i < given->tasks; i++)
		if (fds++->revents != 0)
			write_input(&inputs[i]);
	if (fds->revents != 0)
		read_input();
}

/* Passes on all that is in the pipe, whatever the time, and what follows until the deadline. Returns the new one. */
static long long drain(struct output *output, long long deadline)
{
	int in_pipe = 0;
	ioctl(output->from, FIONREAD, &in_pipe);
	for (long long untimed = (long long)in_pipe + LINGER_BYTES; output->from >= 0;) {
		poll(&(struct pollfd){ .fd = output->from, .events = POLLIN }, 1, (int)time_until(deadline));
		long long start = monotonic_ms();
		ssize_t count = read_output(output);
		if (count > 0 && untimed > 0)
			deadline += monotonic_ms() - start;
		else if (time_until(deadline) == 0)
			break;
		untimed -= count;
	}
	return deadline;
}

int relay_finish(void)
{
	for (int i = 0; i < given->tasks; i++)
		close_end(&inputs[i].fd);
	long long deadline = monotonic_ms() + LINGER_MS;
	for (int i = 0, reported = -1; i < 2 * given->tasks; i++) {
		struct output *output = &outputs[i];
		deadline = drain(output, deadline);
		if (output->from < 0)
			continue;
		end_output(output);
		if (output->rank != reported)
			dprintf(2, "srun: task %d has left a process behind, whose further output is lost\n",
			        output->rank);
		reported = output->rank;
	}
	return has_failed ? -1 : 0;
}
