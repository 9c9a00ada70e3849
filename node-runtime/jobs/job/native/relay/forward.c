/* Moves bytes between the two halves of a pair, and frees the connection between two relays at the end. */
#define _GNU_SOURCE
#include "forward.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "held.h"
#include "native/clock.h"
#include "native/io.h"

enum { HEADER = 4 };

/* SOURCE_ENDED is an end of file or, from another relay, its last frame. */
enum outcome { GOES_ON, SOURCE_ENDED, SOURCE_FAILED, SINK_FAILED };

static enum outcome flush_buffered(struct half *from, const struct half *to)
{
	ssize_t n = send(to->fd, from->rest, from->length, MSG_NOSIGNAL | MSG_DONTWAIT);
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? GOES_ON : SINK_FAILED;
	from->length -= (size_t)n;
	memmove(from->rest, from->rest + n, from->length);
	if (from->length == 0) {
		free(from->rest);
		from->rest = NULL;
	}
	return GOES_ON;
}

/* Buffers what the socket does not take. The bytes for a half that is closed are dropped. */
static enum outcome pass_on(struct half *from, const struct half *to, const unsigned char *bytes, size_t length)
{
	ssize_t sent = to->fd < 0 ? (ssize_t)length : send(to->fd, bytes, length, MSG_NOSIGNAL | MSG_DONTWAIT);
	if (sent < 0 && errno != EAGAIN && errno != EINTR)
		return SINK_FAILED;
	size_t rest = length - (sent < 0 ? 0 : (size_t)sent);
	if (rest == 0)
		return GOES_ON;
	from->rest = malloc(rest);
	if (from->rest == NULL)
		return SOURCE_FAILED;
	memcpy(from->rest, bytes + length - rest, rest);
	from->length = rest;
	return GOES_ON;
}

static enum outcome read_header(struct half *from)
{
	ssize_t n = read_some(from->fd, from->header + from->header_length, HEADER - from->header_length);
	if (n <= 0)
		return n < 0 && errno == EAGAIN ? GOES_ON : SOURCE_FAILED;
	from->header_length = (from->header_length + (size_t)n) % HEADER;
	if (from->header_length > 0)
		return GOES_ON;
	from->payload_left = get_u32le(from->header);
	return from->payload_left == 0 ? SOURCE_ENDED : GOES_ON;
}

static enum outcome forward(struct half *from, const struct half *to)
{
	static unsigned char bytes[HEADER + PIECE];
	enum outcome outcome = from->is_framed && from->payload_left == 0 ? read_header(from) : GOES_ON;
	size_t wanted = from->is_framed && from->payload_left < PIECE ? from->payload_left : PIECE;
	if (wanted == 0)
		return outcome;
	ssize_t n = read_some(from->fd, bytes + HEADER, wanted);
	if (n <= 0)
		return n < 0 && errno == EAGAIN ? GOES_ON : from->is_framed ? SOURCE_FAILED : SOURCE_ENDED;
	if (from->is_framed)
		from->payload_left -= (size_t)n;
	if (!to->is_framed)
		return pass_on(from, to, bytes + HEADER, (size_t)n);
	put_u32le(bytes, (uint32_t)n);
	return pass_on(from, to, bytes, HEADER + (size_t)n);
}

/* Closes the deputy's or the shim's half, and tells the other relay. */
static void end_local(struct pair *pair, struct half *local, struct half *framed)
{
	static const unsigned char last[HEADER];
	close(local->fd);
	local->fd = -1;
	free(framed->rest);
	framed->rest = NULL;
	framed->length = 0;
	int is_told = local->length == 0 && send(framed->fd, last, HEADER, MSG_NOSIGNAL | MSG_DONTWAIT) == HEADER;
	pair->state = is_told ? PAIR_ENDING : PAIR_OVER;
	pair->deadline = monotonic_ms() + GREETING_MS;
}

/* Home's relay holds the connection, and the host's waits for its next greeting. */
static void free_connection(struct pair *pair)
{
	pair->id[0] = 0;
	pair->state = pair->from_deputy ? PAIR_OVER : PAIR_GREETING;
	pair->deadline = monotonic_ms() + GREETING_MS;
	if (pair->from_deputy)
		held_keep(pair->far.fd);
	pair->far.fd = -1;
}

static void finish(struct pair *pair, struct half *from, struct half *to, enum outcome outcome)
{
	int has_peer_ended = from->is_framed && outcome == SOURCE_ENDED;
	int has_local_ended = from->is_framed ? outcome == SINK_FAILED : to->is_framed && outcome == SOURCE_ENDED;
	if (!has_peer_ended && !has_local_ended)
		pair->state = PAIR_OVER;
	if (pair->state == PAIR_OPEN)
		end_local(pair, from->is_framed ? to : from, from->is_framed ? from : to);
	if (pair->state == PAIR_ENDING && has_peer_ended)
		free_connection(pair);
}

void forward_bytes(struct pair *pair, const struct pollfd fds[2])
{
	struct half *halves[2] = { &pair->near, &pair->far };
	for (int i = 0; i < 2; i++) {
		struct half *from = halves[i], *to = halves[1 - i];
		enum outcome outcome = GOES_ON;
		if (from->length > 0 && fds[1 - i].revents)
			outcome = flush_buffered(from, to);
		else if (from->length == 0 && fds[i].revents)
			outcome = forward(from, to);
		if (outcome != GOES_ON) {
			finish(pair, from, to, outcome);
			return;
		}
	}
}
