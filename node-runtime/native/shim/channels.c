/* Moves data between the program's descriptors and the channels of the job stream. */
#define _GNU_SOURCE
#include "channels.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "../common/clock.h"
#include "fds.h"
#include "others.h"

enum {
	EXACT_STDIN_BYTES = 256 * 1024, /* this much of stdin is acknowledged only once the program has read it */
	SMALL_PIPE = 4096,
	LARGE_PIPE = 65536,
	MODE_LASTS_MS = 2000,
	MODE_POLL_MS = 200, /* the check reads /proc, so limit its rate */
};

struct source sources[CHANNELS];
struct sink sinks[CHANNELS];

static int open_fd(int fd)
{
	if (fcntl(fd, F_SETFD, FD_CLOEXEC) < 0)
		return -1;
	return fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) < 0 ? -1 : fd;
}

void channels_open(void)
{
	static const int fds[CHANNELS] = { FD_IN, FD_OUT, FD_ERR, FD_MASTER, FD_MASTER, FD_LISTEN };
	for (int i = 0; i < CHANNELS; i++) {
		int fd = open_fd(fds[i]);
		sources[i] = (struct source){ .ring = channel_ring(i), .fd = fd, .ended = fd < 0 };
		sinks[i] = (struct sink){ .ring = channel_ring(i), .fd = fd };
	}
	if (sinks[CHANNEL_IN].fd >= 0)
		fcntl(FD_IN, F_SETPIPE_SZ, SMALL_PIPE);
}

static int is_exact(const struct sink *sink)
{
	return sink == &sinks[CHANNEL_IN] && sink->ring.base < EXACT_STDIN_BYTES;
}

void channels_poll(struct pollfd fds[CHANNELS])
{
	for (int i = 0; i < CHANNELS; i++) {
		struct source *source = &sources[i];
		struct sink *sink = &sinks[i];
		fds[i] = (struct pollfd){ .fd = -1 };
		if (is_source(i) && ring_space(&source->ring) > 0)
			fds[i] = (struct pollfd){ .fd = source->fd, .events = POLLIN };
		else if (i == CHANNEL_IN || (i == CHANNEL_KEYS && ring_used(&sink->ring) > 0))
			fds[i] = (struct pollfd){ .fd = sink->fd };
		if (!is_source(i) && (ring_used(&sink->ring) > 0 || sink->taken < sink->ring.base))
			fds[i].events = POLLOUT;
	}
}

/* Acknowledges only what the program has really read, not what is still in the pipe. */
static void count_taken(struct sink *in)
{
	int unread = 0;
	if (in->fd >= 0 && ioctl(in->fd, FIONREAD, &unread) == 0)
		in->taken = in->ring.base - (uint64_t)unread;
}

static void reader_gone(struct sink *sink)
{
	if (sink == &sinks[CHANNEL_IN]) {
		count_taken(sink);
		close(sink->fd);
		sink->closed = 1;
	}
	sink->fd = -1;
	sink->ring.base = sink->ring.end;
}

/* A one-page pipe is writable only while it is empty, so POLLOUT shows that the program has read its contents. */
static void write_input(struct sink *sink, short events)
{
	struct ring *ring = &sink->ring;
	int exact = is_exact(sink);
	if (events & POLLERR) {
		reader_gone(sink);
		return;
	}
	if (!(events & POLLOUT))
		return;
	sink->taken = ring->base;
	if (ring_used(ring) > 0 && ring_write(ring, sink->fd, exact ? SMALL_PIPE : ring->size) < 0 && errno != EAGAIN)
		reader_gone(sink);
	if (exact && !is_exact(sink))
		fcntl(sink->fd, F_SETPIPE_SZ, LARGE_PIPE);
	if (!is_exact(sink))
		sink->taken = ring->base;
}

static void end_input(struct sink *in)
{
	if (!in->ended || in->fd < 0 || in->taken < in->ring.end)
		return;
	close(in->fd);
	in->fd = -1;
}

static void end_output(struct source *source)
{
	if (source->fd >= 0 && source->fd != FD_MASTER)
		close(source->fd);
	source->fd = -1;
	source->ended = 1;
}

void channel_close(struct source *source)
{
	end_output(source);
	source->ring.end = source->sent; /* the peer will acknowledge what was already sent */
}

static void read_output(struct source *source)
{
	ssize_t n = ring_read(&source->ring, source->fd);
	if (n > 0 && (source->ring.end & (source->ring.size - 1)) == 0 && ring_space(&source->ring) > 0)
		ring_read(&source->ring, source->fd); /* the ring wrapped around, so read the rest */
	source->more = n > 0 && ring_space(&source->ring) == 0;
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		end_output(source);
}

static void deliver_signals(struct sink *sink, const struct program *program)
{
	const unsigned char *bytes;
	while (ring_used(&sink->ring) > 0) {
		ring_peek(&sink->ring, sink->ring.base, &bytes);
		pid_t group = sinks[CHANNEL_KEYS].fd < 0 ? -1 : tcgetpgrp(FD_MASTER);
		if (!program->exited)
			kill(*bytes < 128 ? program->pid : group > 0 ? -group : -program->pid, *bytes & 127);
		/* a shell that was stopped while another group had its terminal */
		if (!program->exited && (*bytes & 127) == SIGCONT)
			kill(program->pid, SIGCONT);
		sink->ring.base++;
	}
	sink->taken = sink->ring.base;
}

/* Call after all tasks have exited. Their output is then in the pipe, so an empty pipe is its end. */
static void drain_output(struct source *source)
{
	while (source->fd >= 0 && ring_space(&source->ring) > 0) {
		if (ring_read(&source->ring, source->fd) > 0) {
			source->more = ring_space(&source->ring) == 0;
			continue;
		}
		source->drained = 1;
		source->more = 0;
		if (source->fd == FD_MASTER || errno != EAGAIN)
			end_output(source);
		return;
	}
}

void channels_move(const struct pollfd fds[CHANNELS], const struct program *program)
{
	for (int i = 0; i < CHANNELS; i++) {
		if (i == CHANNEL_SIGNALS)
			deliver_signals(&sinks[i], program);
		else if (is_source(i) && program->exited && program->alone && !sources[i].drained)
			drain_output(&sources[i]);
		else if (is_source(i) && (fds[i].revents || (sources[i].more && ring_space(&sources[i].ring) > 0)))
			read_output(&sources[i]);
		else if (!is_source(i) && fds[i].revents)
			write_input(&sinks[i], fds[i].revents);
	}
	end_input(&sinks[CHANNEL_IN]);
	if (program->exited && is_exact(&sinks[CHANNEL_IN]))
		count_taken(&sinks[CHANNEL_IN]);
}

int channels_drained(void)
{
	for (int i = CHANNEL_OUT; i <= CHANNEL_SCREEN; i++)
		if (!(sources[i].ended || sources[i].drained) || sources[i].sent < sources[i].ring.end)
			return 0;
	return 1;
}

int channels_mode(int ask)
{
	static long long read_at = -MODE_LASTS_MS; /* MODE_READ lasts a while, since a program pauses between reads */
	static long long checked_at;
	long long now = monotonic_ms();
	struct termios state;
	if (sinks[CHANNEL_KEYS].fd < 0 || tcgetattr(FD_MASTER, &state) < 0)
		return 0;
	if (ask == ASK_READERS && (now < checked_at || now - checked_at >= MODE_POLL_MS)) {
		checked_at = now;
		if (others_read(FD_MASTER))
			read_at = now;
	}
	return (now >= read_at && now - read_at < MODE_LASTS_MS ? MODE_READ : 0) | (state.c_lflag & ICANON ? 0 : MODE_KEYS) |
	       (state.c_lflag & ECHO ? 0 : MODE_HIDDEN) | (state.c_lflag & ISIG ? 0 : MODE_PLAIN);
}

void program_collect(struct program *program)
{
	int status;
	pid_t pid;
	while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0) {
		if (pid != program->pid || program->exited)
			continue;
		program->stopped = WIFSTOPPED(status) ? WSTOPSIG(status) : 0;
		program->changed = monotonic_ms();
		program->exited = WIFEXITED(status) || WIFSIGNALED(status);
		program->wait_status = status;
	}
	program->alone = pid < 0;
}
