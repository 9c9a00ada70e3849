/* The deputy's event loop, which forwards stdio, signals and terminal state between the caller and the job. */
#define _GNU_SOURCE
#include "deputy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../common/clock.h"
#include "../common/io.h"
#include "link.h"
#include "signals.h"
#include "stdin.h"
#include "terminal.h"

enum { FAILED = 1 << 8 }; /* exit status 1, encoded as in wait(2) */
enum { POLL_SIGNALS = CHANNELS, POLL_LINK, POLL_COUNT, ATOMIC_WRITE_BYTES = 4096, PIPELINE_POLL_MS = 200, BACKGROUND_POLL_MS = 500, STDERR_GRACE_MS = 3000 };

static struct source sources[CHANNELS]; /* IN, KEYS, SIGNALS */
static struct sink sinks[CHANNELS];     /* OUT, ERR, SCREEN */
static struct link relay = { .stream = { .fd = -1 } };
static struct local *local;
static int greeted, window_due, exited, wait_status, bye_sent, is_incomplete;
static long long stderr_deadline; /* stderr stays open after its end until then; -1 once that has passed */

static int is_sink(int channel)
{
	return channel >= CHANNEL_OUT && channel <= CHANNEL_SCREEN;
}

static void reader_gone(struct sink *sink, int fd)
{
	sink->fd = -1;
	sink->closed = !local_is_kind(fd, S_IFCHR); /* a terminal that hung up raises no SIGPIPE */
	sink->ring.base = sink->taken = sink->ring.end;
	if (fd != local->terminal)
		local_replace_with_null(fd);
}

/* Reports once that output was lost. The job then cannot count as successful. */
static void report_lost_output(int error)
{
	if (is_incomplete || error == EPIPE)
		return;
	is_incomplete = 1;
	fprintf(stderr, "plumpos run: could not write all output of the job: %s\n", strerror(error));
}

static void write_output(struct sink *sink, short events)
{
	int is_nonblocking = fcntl(sink->fd, F_GETFL) & O_NONBLOCK;
	size_t max = local_is_kind(sink->fd, S_IFREG) ? sink->ring.size : ATOMIC_WRITE_BYTES;
	ssize_t n = 1;
	if (events & (POLLERR | POLLHUP)) { /* POLLHUP comes from a socket or a terminal */
		reader_gone(sink, sink->fd);
		return;
	}
	for (int repeat = 1; repeat && n > 0 && ring_used(&sink->ring) > 0; repeat = is_nonblocking)
		n = ring_write(&sink->ring, sink->fd, max);
	if (n < 0 && errno != EAGAIN && errno != EINTR) {
		report_lost_output(errno);
		reader_gone(sink, sink->fd);
	} else
		sink->taken = sink->ring.base;
}

/* Whether SIGILL ended the program, or the last command of a shell. */
static int ended_by_sigill(void)
{
	return exited && (WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status) - 128) == SIGILL;
}

/*
 * Whether stderr must stay open for a message of ours. The exit status follows right after the end of stderr, or once
 * the job's writes have reached home, and it may need an explanation.
 */
static int keeps_stderr_open(int channel)
{
	if (!(channel == CHANNEL_ERR || (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)))
		return 0;
	if (ended_by_sigill()) /* stderr stays open for the agent's advice */
		return 1;
	if (stderr_deadline == 0)
		stderr_deadline = monotonic_ms() + STDERR_GRACE_MS;
	if (exited || monotonic_ms() >= stderr_deadline)
		stderr_deadline = -1;
	return stderr_deadline > 0;
}

static void end_output(int channel)
{
	struct sink *sink = &sinks[channel];
	if (!sink->ended || sink->fd < 0 || ring_used(&sink->ring) > 0 || keeps_stderr_open(channel))
		return;
	if (channel != CHANNEL_SCREEN)
		local_replace_with_null(sink->fd);
	if (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)
		local_replace_with_null(2);
	sink->fd = -1;
}

static int handle_hello(const struct stream_frame *frame)
{
	static const int ours[] = { CHANNEL_IN, CHANNEL_KEYS, CHANNEL_SIGNALS };
	if (frame->length != 24)
		return -1;
	for (int i = 0; i < 3; i++)
		if (source_resume(&sources[ours[i]], get_u64le(frame->payload + 8 * i)) < 0)
			return -1;
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++)
		sink_resume(&sinks[i]);
	greeted = window_due = 1;
	return 0;
}

static void handle_exit(const struct stream_frame *frame)
{
	exited = 1;
	wait_status = (int)frame->offset;
	if (frame->arg != 0)
		report_lost_output(frame->arg);
	for (int i = 0; i < 3; i++) {
		int64_t offset = (int64_t)get_u64le(frame->payload + 8 * i);
		/* Adopt the job's offset only if the job changed it, because other processes may have advanced ours. */
		if (local->kind[i] == KIND_FILE && offset >= 0 && offset != local->offset[i])
			lseek(i, offset, SEEK_SET);
	}
}

static int input_closed(struct source *source)
{
	if (source != &sources[CHANNEL_IN])
		return -1;
	stdin_finish(source, 0);
	source->fd = -1;
	source->ended = 1;
	source->ring.end = source->sent;
	local_replace_with_null(0);
	return 0;
}

static int receive(const struct stream_frame *frame)
{
	if (frame->type == STREAM_HELLO)
		return handle_hello(frame);
	if (frame->type == STREAM_STOPPED) {
		if (frame->arg != 0)
			signals_stop(frame->arg, &sources[CHANNEL_SIGNALS], local);
		return 0;
	}
	if (frame->type == STREAM_MODE) {
		terminal_mode(local, frame->arg);
		return 0;
	}
	if (frame->type == STREAM_EXITED && frame->length == 24) {
		handle_exit(frame);
		return 0;
	}
	if (frame->arg >= CHANNELS)
		return -1;
	if (is_sink(frame->arg))
		return sink_frame(&sinks[frame->arg], frame);
	if (frame->type == STREAM_CLOSED)
		return input_closed(&sources[frame->arg]);
	int result = source_frame(&sources[frame->arg], frame);
	if (frame->arg == CHANNEL_IN)
		stdin_taken(&sources[CHANNEL_IN]);
	return result;
}

static void send_hello(void)
{
	unsigned char wanted[24];
	int ask = !local->owner ? 0 : local->on_demand || !(local->first.c_lflag & ICANON) ? ASK_READERS : ASK_MODE;
	for (int i = 0; i < 3; i++)
		put_u64le(wanted + 8 * i, sinks[CHANNEL_OUT + i].ring.end);
	stream_send(&relay.stream, STREAM_HELLO, (uint8_t)ask, 0, wanted, sizeof wanted);
}

static void send_window(void)
{
	unsigned char bytes[8];
	window_due = terminal_window(local, bytes) && !stream_send(&relay.stream, STREAM_WINDOW, 0, 0, bytes, sizeof bytes);
}

static int delivered(void)
{
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++)
		if (ring_used(&sinks[i].ring) > 0)
			return 0;
	return exited;
}

static void queue_due(void)
{
	for (int i = 0; i < CHANNELS; i++)
		if (is_sink(i))
			sink_pump(&sinks[i], &relay.stream, (uint8_t)i);
		else
			source_pump(&sources[i], &relay.stream, (uint8_t)i);
	if (window_due)
		send_window();
	if (delivered() && !bye_sent)
		bye_sent = stream_send(&relay.stream, STREAM_BYE, 0, 0, NULL, 0);
}

static void pump(void)
{
	ssize_t n;
	do {
		if (greeted)
			queue_due();
		n = stream_flush(&relay.stream);
		if (n < 0)
			link_drop(&relay);
	} while (n > 0 && greeted && !stream_has_pending(&relay.stream));
}

/* Returns the exit status if the relay reports that the job is over, and 0 otherwise. */
static int serve_link(void)
{
	struct stream_frame frame;
	if (!relay.answered) {
		int answer = link_answer(&relay);
		if (answer > 0)
			send_hello();
		return answer < 0 ? -answer : 0;
	}
	int got = stream_read(&relay.stream, &frame);
	if (got < 0 || (got > 0 && receive(&frame) < 0))
		link_drop(&relay);
	return 0;
}

static void wait_for_work(struct pollfd fds[POLL_COUNT], int signals)
{
	long timeout = -1;
	int readable = terminal_readable(local);
	for (int i = 0; i < CHANNELS; i++) {
		struct sink *sink = &sinks[i];
		fds[i] = (struct pollfd){ .fd = -1 };
		if (is_sink(i))
			fds[i] = (struct pollfd){ .fd = sink->fd, .events = ring_used(&sink->ring) > 0 ? POLLOUT : 0 };
		else if (i == CHANNEL_IN ? stdin_wanted(&sources[i]) : i == CHANNEL_KEYS && readable && ring_space(&sources[i].ring) > 0)
			fds[i] = (struct pollfd){ .fd = sources[i].fd, .events = POLLIN };
	}
	fds[POLL_SIGNALS] = (struct pollfd){ .fd = signals, .events = POLLIN };
	fds[POLL_LINK] = (struct pollfd){ .fd = relay.stream.fd, .events = POLLIN | (stream_has_pending(&relay.stream) ? POLLOUT : 0) };
	/* Poll for the terminal: a shell's fg sends no signal to a job that is already running. */
	if (sources[CHANNEL_KEYS].fd >= 0 && !readable)
		timeout = local->owner ? BACKGROUND_POLL_MS : PIPELINE_POLL_MS;
	long long left = stderr_deadline - monotonic_ms();
	if (stderr_deadline > 0 && (timeout < 0 || left < timeout))
		timeout = left < 0 ? 0 : left;
	if (stderr_deadline > 0 && left <= 0)
		stderr_deadline = -1;
	if (relay.stream.fd < 0 && !exited) {
		timeout = relay.retry_at - monotonic_ms();
		timeout = timeout < 0 ? 0 : timeout;
	}
	poll(fds, POLL_COUNT, (int)timeout);
}

static void serve_local(const struct pollfd fds[POLL_COUNT])
{
	if (fds[CHANNEL_IN].revents)
		stdin_read(&sources[CHANNEL_IN]);
	if (fds[CHANNEL_KEYS].revents)
		terminal_read(local, &sources[CHANNEL_KEYS], fds[CHANNEL_KEYS].revents);
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++) {
		if (sinks[i].fd >= 0 && fds[i].revents)
			write_output(&sinks[i], fds[i].revents);
		end_output(i);
	}
}

static void open_local(const struct job *job)
{
	for (int i = 0; i < CHANNELS; i++) {
		sources[i] = (struct source){ .ring = channel_ring(i), .fd = -1 };
		sinks[i] = (struct sink){ .ring = channel_ring(i), .fd = -1 };
	}
	for (int i = 0; i < 3; i++) {
		if (job->pumped >> i & 1)
			local->kind[i] = KIND_PIPE;
		if (local->kind[i] != KIND_PIPE)
			continue;
		local_unblock(i);
		if (i > 0)
			sinks[i].fd = i;
		else
			stdin_open(&sources[CHANNEL_IN], 0);
	}
	sources[CHANNEL_KEYS].fd = sinks[CHANNEL_SCREEN].fd = local->terminal;
}

int deputy(const struct job *job, struct local *caller, int *status)
{
	struct pollfd fds[POLL_COUNT];
	local = caller;
	int signals = signals_open();
	open_local(job);
	while (!(delivered() && (bye_sent || relay.stream.fd < 0) && !stream_has_pending(&relay.stream))) {
		terminal_make_raw(local);
		if (!exited) /* after the exit, all output has arrived and the host may be gone */
			link_connect(&relay, job);
		greeted &= relay.answered;
		wait_for_work(fds, signals);
		if (fds[POLL_SIGNALS].revents)
			window_due |= signals_take(signals, &sources[CHANNEL_SIGNALS], local);
		int final_status = relay.stream.fd >= 0 && fds[POLL_LINK].revents ? serve_link() : 0;
		serve_local(fds);
		pump();
		if (final_status > 0) {
			terminal_restore(local);
			*status = final_status;
			return 0;
		}
	}
	terminal_restore(local);
	stdin_finish(&sources[CHANNEL_IN], 0);
	*status = wait_status == 0 && is_incomplete ? FAILED : wait_status;
	return 1;
}
