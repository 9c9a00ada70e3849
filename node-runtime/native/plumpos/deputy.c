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

enum { FAILED = 1 << 8 }; /* exit status 1, as wait(2) tells it */
enum { POLL_SIGNALS = CHANNELS, POLL_LINK, POLL_COUNT, CAREFUL = 4096, NEIGHBOUR_MS = 200, BACKGROUND_MS = 500, LAST_WORD_MS = 3000 };

static struct source sources[CHANNELS]; /* IN, KEYS, SIGNALS */
static struct sink sinks[CHANNELS];     /* OUT, ERR, SCREEN */
static struct link relay = { .stream = { .fd = -1 } };
static struct local *local;
static int greeted, window_due, exited, wait_status, bye_sent, is_incomplete;
static long last_word; /* until then stderr stays open after its end; -1: that time is over */

static int is_sink(int channel)
{
	return channel >= CHANNEL_OUT && channel <= CHANNEL_SCREEN;
}

static void reader_gone(struct sink *sink, int fd)
{
	sink->fd = -1;
	sink->closed = !local_is_kind(fd, S_IFCHR); /* a terminal that hung up: nobody gets SIGPIPE for that */
	sink->ring.base = sink->taken = sink->ring.end;
	if (fd != local->terminal)
		local_cover(fd);
}

/* Bytes of the job are lost: it did not do what it says. */
static void lost(int error)
{
	if (is_incomplete || error == EPIPE)
		return;
	is_incomplete = 1;
	fprintf(stderr, "plumpos run: could not write all output of the job: %s\n", strerror(error));
}

static void put_out(struct sink *sink, short events)
{
	int is_free = fcntl(sink->fd, F_GETFL) & O_NONBLOCK;
	size_t most = local_is_kind(sink->fd, S_IFREG) ? sink->ring.size : CAREFUL;
	ssize_t n = 1;
	if (events & (POLLERR | POLLHUP)) { /* HUP: of a socket, or a terminal */
		reader_gone(sink, sink->fd);
		return;
	}
	for (int again = 1; again && n > 0 && ring_used(&sink->ring) > 0; again = is_free)
		n = ring_write(&sink->ring, sink->fd, most);
	if (n < 0 && errno != EAGAIN && errno != EINTR) {
		lost(errno);
		reader_gone(sink, sink->fd);
	} else
		sink->taken = sink->ring.base;
}

/* Whether SIGILL ended the program, or the last command of a shell. */
static int ended_by_sigill(void)
{
	return exited && (WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status) - 128) == SIGILL;
}

/* The end of the program comes right after that of its stderr, or when what it wrote is at home; and there may be something to say of it. */
static int has_last_word(int channel)
{
	if (!(channel == CHANNEL_ERR || (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)))
		return 0;
	if (ended_by_sigill()) /* stderr stays open for the agent's advice */
		return 1;
	if (last_word == 0)
		last_word = monotonic_ms() + LAST_WORD_MS;
	if (exited || monotonic_ms() >= last_word)
		last_word = -1;
	return last_word > 0;
}

static void end_output(int channel)
{
	struct sink *sink = &sinks[channel];
	if (!sink->ended || sink->fd < 0 || ring_used(&sink->ring) > 0 || has_last_word(channel))
		return;
	if (channel != CHANNEL_SCREEN)
		local_cover(sink->fd);
	if (channel == CHANNEL_OUT && local->kind[2] == KIND_SAME)
		local_cover(2);
	sink->fd = -1;
}

static int greet(const struct stream_frame *frame)
{
	static const int ours[] = { CHANNEL_IN, CHANNEL_KEYS, CHANNEL_SIGNALS };
	if (frame->length != 24)
		return -1;
	for (int i = 0; i < 3; i++)
		if (source_again(&sources[ours[i]], get_u64le(frame->payload + 8 * i)) < 0)
			return -1;
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++)
		sink_again(&sinks[i]);
	greeted = window_due = 1;
	return 0;
}

static void take_exit(const struct stream_frame *frame)
{
	exited = 1;
	wait_status = (int)frame->offset;
	if (frame->arg != 0)
		lost(frame->arg);
	for (int i = 0; i < 3; i++) {
		int64_t offset = (int64_t)get_u64le(frame->payload + 8 * i);
		/* Where the job left it; what it did not touch others may have gone on in. */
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
	local_cover(0);
	return 0;
}

static int receive(const struct stream_frame *frame)
{
	if (frame->type == STREAM_HELLO)
		return greet(frame);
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
		take_exit(frame);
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

static void say_hello(void)
{
	unsigned char wanted[24];
	int ask = !local->owner ? 0 : local->shy || !(local->first.c_lflag & ICANON) ? ASK_READERS : ASK_MODE;
	for (int i = 0; i < 3; i++)
		put_u64le(wanted + 8 * i, sinks[CHANNEL_OUT + i].ring.end);
	stream_send(&relay.stream, STREAM_HELLO, (uint8_t)ask, 0, wanted, sizeof wanted);
}

static void tell_window(void)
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
		tell_window();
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
	} while (n > 0 && greeted && !stream_waits(&relay.stream));
}

/* The status to end with, or 0. */
static int serve_link(void)
{
	struct stream_frame frame;
	if (!relay.answered) {
		int answer = link_answer(&relay);
		if (answer > 0)
			say_hello();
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
		else if (i == CHANNEL_IN ? stdin_wanted(&sources[i]) : i == CHANNEL_KEYS && readable && ring_room(&sources[i].ring) > 0)
			fds[i] = (struct pollfd){ .fd = sources[i].fd, .events = POLLIN };
	}
	fds[POLL_SIGNALS] = (struct pollfd){ .fd = signals, .events = POLLIN };
	fds[POLL_LINK] = (struct pollfd){ .fd = relay.stream.fd, .events = POLLIN | (stream_waits(&relay.stream) ? POLLOUT : 0) };
	/* Nobody tells when the terminal is ours again: a shell's fg does not, where the job runs already. */
	if (sources[CHANNEL_KEYS].fd >= 0 && !readable)
		timeout = local->owner ? BACKGROUND_MS : NEIGHBOUR_MS;
	long left = last_word - monotonic_ms();
	if (last_word > 0 && (timeout < 0 || left < timeout))
		timeout = left < 0 ? 0 : left;
	if (last_word > 0 && left <= 0)
		last_word = -1;
	if (relay.stream.fd < 0 && !exited) {
		timeout = relay.again - monotonic_ms();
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
			put_out(&sinks[i], fds[i].revents);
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
	while (!(delivered() && (bye_sent || relay.stream.fd < 0) && !stream_waits(&relay.stream))) {
		terminal_enter(local);
		if (!exited) /* all that it wrote is here, and its host may be gone */
			link_connect(&relay, job);
		greeted &= relay.answered;
		wait_for_work(fds, signals);
		if (fds[POLL_SIGNALS].revents)
			window_due |= signals_take(signals, &sources[CHANNEL_SIGNALS], local);
		int over = relay.stream.fd >= 0 && fds[POLL_LINK].revents ? serve_link() : 0;
		serve_local(fds);
		pump();
		if (over > 0) {
			terminal_leave(local);
			*status = over;
			return 0;
		}
	}
	terminal_leave(local);
	stdin_finish(&sources[CHANNEL_IN], 0);
	*status = wait_status == 0 && is_incomplete ? FAILED : wait_status;
	return 1;
}
