/* The event loop of a job's pid 1, which serves the job stream to the deputy until the job has ended. */
#define _GNU_SOURCE
#include "serve.h"

#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../common/clock.h"
#include "../common/io.h"
#include "channels.h"
#include "fds.h"
#include "flush.h"
#include "others.h"

enum {
	SETTLE_MS = 60,   /* a shorter stop comes from a migration, and is not reported */
	MODE_MS = 250,    /* the terminal's mode is polled, because changes raise no event */
	LINGER_MS = 1000, /* for filters that write at the end of their input: `make 2> >(grep -v warning >&2)` */
};

enum { POLL_CHILD = CHANNELS, POLL_LISTEN, POLL_NEWCOMER, POLL_CLIENT, POLL_COUNT };

static struct stream client = { .fd = -1 }, newcomer = { .fd = -1 };
static struct program program;
static int sent_stop, mode_asked, sent_mode, exit_sent, bye, write_error;

static int get_u16le(const unsigned char *bytes)
{
	return bytes[0] | bytes[1] << 8;
}

static void resize(const unsigned char *bytes)
{
	struct winsize size = { (unsigned short)get_u16le(bytes), (unsigned short)get_u16le(bytes + 2),
		                (unsigned short)get_u16le(bytes + 4), (unsigned short)get_u16le(bytes + 6) };
	ioctl(FD_MASTER, TIOCSWINSZ, &size);
}

/* Returns -1 for a protocol violation, after which the client is disconnected. */
static int receive(const struct stream_frame *frame)
{
	if (frame->type == STREAM_BYE && exit_sent) {
		bye = 1;
		return 0;
	}
	if (frame->type == STREAM_WINDOW && frame->length == 8) {
		resize(frame->payload);
		return 0;
	}
	if (frame->arg >= CHANNELS)
		return -1;
	if (!is_source(frame->arg))
		return sink_frame(&sinks[frame->arg], frame);
	if (frame->type != STREAM_CLOSED)
		return source_frame(&sources[frame->arg], frame);
	channel_close(&sources[frame->arg]);
	return 0;
}

/* Both sides' hello frames name the offsets that they expect next, and the channels resume there. */
static int handle_hello(const struct stream_frame *frame)
{
	static const int ours[] = { CHANNEL_IN, CHANNEL_KEYS, CHANNEL_SIGNALS };
	unsigned char answer[24];
	if (frame->type != STREAM_HELLO || frame->length != sizeof answer)
		return -1;
	for (int i = 0; i < 3; i++) {
		if (source_resume(&sources[CHANNEL_OUT + i], get_u64le(frame->payload + 8 * i)) < 0)
			return -1;
		sink_resume(&sinks[ours[i]]);
		put_u64le(answer + 8 * i, sinks[ours[i]].ring.end);
	}
	stream_open(&client, newcomer.fd);
	newcomer.fd = -1;
	sent_stop = exit_sent = 0;
	mode_asked = frame->arg;
	sent_mode = -1;
	stream_send(&client, STREAM_HELLO, 0, 0, answer, sizeof answer);
	return 0;
}

/* A new connection replaces the current client only after a valid hello. */
static void serve_newcomer(void)
{
	struct stream_frame frame;
	int got = stream_read(&newcomer, &frame);
	if (got > 0 && frame.type == STREAM_QUIET)
		stream_open(&client, -1);
	if (got > 0 && frame.type == STREAM_UNSAVED)
		write_error = frame.arg;
	if (got != 0 && (got < 0 || handle_hello(&frame) < 0))
		stream_open(&newcomer, -1);
}

static void send_exit(void)
{
	unsigned char offsets[24];
	for (int i = 0; i < 3; i++)
		put_u64le(offsets + 8 * i, (uint64_t)lseek(FD_FILE + i, 0, SEEK_CUR));
	exit_sent = stream_send(&client, STREAM_EXITED, (uint8_t)write_error, (uint32_t)program.wait_status, offsets, sizeof offsets);
}

/* Whether output is blocked because the deputy is not taking it. */
static int is_stuck(void)
{
	static uint64_t before;
	uint64_t taken = 0;
	int full = client.fd < 0;
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++) {
		taken += sources[i].ring.base;
		full |= ring_space(&sources[i].ring) == 0;
	}
	int moves = taken != before;
	before = taken;
	return full && !moves;
}

/*
 * Gives processes that outlive the program a grace period, and then kills them. Returns the remaining time in ms, or -1
 * if there is nothing to wait for.
 */
static int end_leftover_tasks(void)
{
	static long long left = LINGER_MS, checked_at;
	if (!program.exited || program.alone)
		return -1;
	long long now = monotonic_ms(), passed = now - checked_at;
	/* a jump means that the job migrated to a host with another clock */
	int counts = !is_stuck() && checked_at != 0 && passed > 0 && passed <= 2 * LINGER_MS;
	checked_at = now;
	left -= counts ? passed : 0;
	if (left > 0 && others_in_session())
		return (int)left;
	kill(-1, SIGKILL);
	return -1;
}

/* A job has ended once all its tasks are gone and their writes have reached home. Only then is the exit reported. */
static int has_job_ended(void)
{
	static int flushed;
	if (!program.exited || !program.alone || !channels_drained())
		return 0;
	int error = flushed ? 0 : flush_files();
	if (error != 0)
		write_error = error;
	return flushed = 1;
}

static void queue_due(void)
{
	/* Send the mode before the program's next output, which relies on it. */
	int mode = mode_asked ? channels_mode(mode_asked) : sent_mode;
	if (mode != sent_mode && stream_send(&client, STREAM_MODE, (uint8_t)mode, 0, NULL, 0))
		sent_mode = mode;
	for (int i = 0; i < CHANNELS; i++)
		if (is_source(i))
			source_pump(&sources[i], &client, (uint8_t)i);
		else
			sink_pump(&sinks[i], &client, (uint8_t)i);
	if (program.stopped != sent_stop && monotonic_ms() - program.changed >= SETTLE_MS &&
	    stream_send(&client, STREAM_STOPPED, (uint8_t)program.stopped, 0, NULL, 0))
		sent_stop = program.stopped;
	if (!exit_sent && has_job_ended())
		send_exit();
}

static void pump(void)
{
	ssize_t n;
	do {
		queue_due();
		n = stream_flush(&client);
		if (n < 0)
			stream_open(&client, -1);
	} while (n > 0 && !stream_has_pending(&client));
}

static void wait_for_work(struct pollfd fds[POLL_COUNT], int child_signal)
{
	channels_poll(fds);
	fds[POLL_CHILD] = (struct pollfd){ .fd = child_signal, .events = POLLIN };
	fds[POLL_LISTEN] = (struct pollfd){ .fd = FD_LISTEN, .events = POLLIN };
	fds[POLL_NEWCOMER] = (struct pollfd){ .fd = newcomer.fd, .events = POLLIN };
	fds[POLL_CLIENT] = (struct pollfd){ .fd = client.fd, .events = POLLIN | (stream_has_pending(&client) ? POLLOUT : 0) };
	int timeout = end_leftover_tasks();
	if (timeout < 0 && mode_asked && client.fd >= 0)
		timeout = MODE_MS;
	if (program.stopped != sent_stop && client.fd >= 0)
		timeout = SETTLE_MS;
	poll(fds, POLL_COUNT, timeout);
}

int serve(pid_t pid)
{
	struct pollfd fds[POLL_COUNT];
	struct signalfd_siginfo info;
	struct stream_frame frame;
	sigset_t child;
	program.pid = pid;
	signal(SIGPIPE, SIG_IGN);
	signal(SIGCHLD, SIG_DFL);
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	sigprocmask(SIG_SETMASK, &child, NULL);
	channels_open(); /* must come first, or a new descriptor could take the number of an absent channel */
	int child_signal = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	program_collect(&program);
	while (!bye) {
		wait_for_work(fds, child_signal);
		if (fds[POLL_CHILD].revents && read(child_signal, &info, sizeof info) > 0)
			program_collect(&program);
		if (fds[POLL_CLIENT].revents) {
			int got = stream_read(&client, &frame);
			if (got < 0 || (got > 0 && receive(&frame) < 0))
				stream_open(&client, -1);
		}
		if (fds[POLL_NEWCOMER].revents)
			serve_newcomer();
		if (fds[POLL_LISTEN].revents)
			stream_open(&newcomer, accept4(FD_LISTEN, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK));
		channels_move(fds, &program);
		pump();
	}
	return WIFSIGNALED(program.wait_status) ? 128 + WTERMSIG(program.wait_status) : WEXITSTATUS(program.wait_status);
}
