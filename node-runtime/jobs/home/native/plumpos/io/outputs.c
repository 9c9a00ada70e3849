/* Writes the data of the output channels, in whole lines where other processes may write to the same file. */
#define _GNU_SOURCE
#include "outputs.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "native/channel-table.h"
#include "native/clock.h"
#include "native/homefs-calls.h"
#include "../deputy/batch-report.h"
#include "output-log.h"
#include "warnings.h"

enum { ATOMIC_WRITE_BYTES = 4096, STDERR_GRACE_MS = 3000 };

static int is_incomplete, has_lost_program, lacks_space, keeps_stderr;
static long long stderr_deadline; /* stderr stays open after its end until then; -1 once that has passed */
static uint64_t marks[CHANNELS];

int outputs_include(int channel)
{
	return !channel_sends(channel) && channel != CHANNEL_TUNNEL_OUT;
}

static void reader_gone(struct sink *sink, const struct local *local)
{
	int fd = sink->fd;
	sink->fd = -1;
	sink->closed = !local_is_kind(fd, S_IFCHR); /* a terminal that hung up raises no SIGPIPE */
	sink->ring.base = sink->taken = sink->ring.end;
	if (fd != local->terminal)
		local_replace_with_null(fd);
}

void outputs_report_loss(int error, const unsigned char *path, size_t length)
{
	char shown[1024] = "";
	if (is_incomplete || error == EPIPE)
		return;
	is_incomplete = 1;
	for (size_t i = 0; i < length && i < sizeof shown - 1; i++) /* the host must not control the terminal */
		shown[i] = path[i] < ' ' || path[i] == 0x7f ? '?' : (char)path[i];
	if ((lacks_space = error == ENOSPC || error == EDQUOT))
		batch_report_text("no-space", shown);
	if (error == HOMEFS_GIVEN_UP)
		batch_report("lost", 1);
	has_lost_program = error == ETXTBSY || error == HOMEFS_GIVEN_UP;
	warnings_seek_end();
	if (error == HOMEFS_GIVEN_UP)
		fprintf(stderr, "plumpos run: the job was given up, because it shares a mapping of %s with another job that was\n", shown);
	else if (has_lost_program)
		fprintf(stderr, "plumpos run: %s was overwritten while the job was running it\n", length > 0 ? shown : "a program");
	else if (error == HOMEFS_PAGE_CONFLICT)
		fprintf(stderr, "plumpos run: could not write all output of the job: %s: another PC has changed the same part of this mapped file; "
			"lock it with flock, or run all of its writers on one member, with --only\n", length > 0 ? shown : "a mapped file");
	else
		fprintf(stderr, "plumpos run: could not write all output of the job: %s%s%s\n", shown, length > 0 ? ": " : "", strerror(error));
}

int outputs_have_lost_program(void)
{
	return has_lost_program;
}

int outputs_lack_space(void)
{
	return lacks_space;
}

int outputs_are_incomplete(void)
{
	return is_incomplete;
}

static void write_output(struct sink *sink, short events, const struct local *local)
{
	int is_nonblocking = fcntl(sink->fd, F_GETFL) & O_NONBLOCK;
	int is_file = local_is_kind(sink->fd, S_IFREG);
	size_t max = is_file ? sink->ring.size : ATOMIC_WRITE_BYTES;
	ssize_t n = 1;
	if (events & (POLLERR | POLLHUP)) { /* POLLHUP comes from a socket or a terminal */
		reader_gone(sink, local);
		return;
	}
	if (is_file && sink == &sinks[CHANNEL_OUT] && ring_used(&sink->ring) > 0)
		output_log_before_write(sink->fd, sink->ring.base, ring_used(&sink->ring));
	for (int repeat = 1; repeat && n > 0 && ring_used(&sink->ring) > 0; repeat = is_nonblocking)
		n = ring_write(&sink->ring, sink->fd, max);
	int error = errno;
	output_log_after_write(sink->fd);
	if (n < 0 && error != EAGAIN && error != EINTR) {
		batch_report("unwritten", error);
		outputs_report_loss(error, NULL, 0);
		reader_gone(sink, local);
	} else
		sink->taken = sink->ring.base;
}

void outputs_keep_stderr(int keeps)
{
	keeps_stderr = keeps;
	stderr_deadline = keeps ? -1 : 1; /* a deadline in the past wakes the event loop, which then closes stderr */
}

/*
 * Whether stderr must stay open for a message of ours. The exit status follows right after the end of stderr, or once
 * the job's writes have reached home, and it may need an explanation.
 */
static int stays_open(int channel, const struct local *local)
{
	if (!(channel == CHANNEL_ERR || (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)))
		return 0;
	if (stderr_deadline == 0)
		stderr_deadline = monotonic_ms() + STDERR_GRACE_MS;
	if (monotonic_ms() >= stderr_deadline)
		stderr_deadline = -1;
	return keeps_stderr || stderr_deadline > 0;
}

void outputs_serve(int channel, short events, const struct local *local)
{
	struct sink *sink = &sinks[channel];
	if (sink->fd >= 0 && events != 0)
		write_output(sink, events, local);
	if (!sink->ended || sink->fd < 0 || ring_used(&sink->ring) > 0 || stays_open(channel, local))
		return;
	if (channel != CHANNEL_SCREEN)
		local_replace_with_null(sink->fd);
	if (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)
		local_replace_with_null(2);
	sink->fd = -1;
}

long outputs_timeout(void)
{
	long long left = stderr_deadline - monotonic_ms();
	if (stderr_deadline <= 0)
		return -1;
	if (left <= 0)
		stderr_deadline = -1;
	return left < 0 ? 0 : left;
}

void outputs_mark(void)
{
	for (int i = 0; i < channel_count; i++)
		marks[i] = outputs_include(i) ? sinks[i].ring.end : 0;
}

int outputs_reach_mark(void)
{
	for (int i = 0; i < channel_count; i++)
		if (sinks[i].ring.base < marks[i])
			return 0;
	return 1;
}
