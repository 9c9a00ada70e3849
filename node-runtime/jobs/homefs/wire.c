/* A stream of frames that outlives its TCP connections. */
#define _GNU_SOURCE
#include "wire.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "buffers.h"
#include "compression.h"
#include "link-meter.h"
#include "native/clock.h"
#include "native/io.h"
#include "process.h"

enum {
	/* An honest client has a few megabytes under way. The rest is for invalidations while the link is cut. */
	MAX_KEPT_BYTES = 128 << 20,
	ACK_AFTER_BYTES = 64 * 1024,
	MAX_PARTS = 64,
	/* TCP alone would retry a cut link at intervals of up to two minutes. */
	SILENCE_S = 10,
	PROBE_INTERVAL_MS = 500,
	MAX_ANSWER_AGE_MS = 2000,
};

struct message {
	struct message *next;
	size_t length;
	unsigned char bytes[];
};

struct wire_usage wire_usage;

static char token[TOKEN_BYTES];
static uint64_t own_id, peer_id;
static int connection = -1, is_used_once, compresses;
/* The frames that the peer has not counted, and the first of them that this connection has not sent whole. */
static struct message *oldest, *newest, *unsent;
static size_t unsent_offset, kept_bytes, unacknowledged_bytes;
static uint64_t acknowledged, queued, received;
static uint64_t input[(sizeof(struct frame) + MAX_PAYLOAD) / sizeof(uint64_t)];
static size_t input_length;

void wire_read_token(void)
{
	for (size_t length = 0; length < sizeof token;) {
		ssize_t count = read_some(STDIN_FILENO, token + length, sizeof token - length);
		if (count <= 0)
			die("stdin must hold a token of %d bytes", TOKEN_BYTES);
		length += (size_t)count;
	}
	own_id = random_id();
}

static void disconnect(void)
{
	if (connection >= 0)
		close(connection);
	connection = -1;
	input_length = 0;
}

static struct message *message_of(struct frame frame, const void *first, size_t first_length, const void *second,
                                  size_t second_length)
{
	size_t length = first_length + second_length;
	struct message *message = buffer_allocate(sizeof *message + frame_bytes(length));
	unsigned char *payload = message->bytes + sizeof frame;
	if (first_length > 0)
		memcpy(payload, first, first_length);
	if (second_length > 0)
		memcpy(payload + first_length, second, second_length);
	frame.length = (uint32_t)(compresses ? compress_in_place(payload, length) : length);
	frame.flags |= frame.length < length ? FLAG_COMPRESSED : 0;
	frame.received = received;
	memcpy(message->bytes, &frame, sizeof frame);
	message->length = frame_bytes(frame.length);
	/* The limit on the kept bytes must also limit the memory. */
	struct message *shorter = frame.length < length ? realloc(message, sizeof *message + message->length) : NULL;
	return shorter != NULL ? shorter : message;
}

void wire_send(struct frame frame, const void *first, size_t first_length, const void *second, size_t second_length)
{
	struct message *message = message_of(frame, first, first_length, second, second_length);
	if ((kept_bytes += message->length) > MAX_KEPT_BYTES)
		die("the other member has left more than %d MB unacknowledged", MAX_KEPT_BYTES >> 20);
	wire_usage.sent_bytes += message->length;
	*(oldest == NULL ? &oldest : &newest->next) = message;
	newest = message;
	if (unsent == NULL)
		unsent = message;
	queued++;
	unacknowledged_bytes = 0;
}

/* Returns -1 if the count includes a frame that was not sent. A frame that is sent again carries an old count. */
static int acknowledge(uint64_t count)
{
	for (; acknowledged < count; acknowledged++) {
		struct message *message = oldest;
		if (message == NULL || message == unsent)
			return -1;
		oldest = message->next;
		kept_bytes -= message->length;
		buffer_free(message);
	}
	return 0;
}

static void send_some(void)
{
	struct iovec parts[MAX_PARTS];
	size_t count = 0, skipped = unsent_offset;
	for (struct message *each = unsent; each != NULL && count < MAX_PARTS; each = each->next, skipped = 0)
		parts[count++] = (struct iovec){ each->bytes + skipped, each->length - skipped };
	ssize_t sent = writev(connection, parts, (int)count);
	if (sent < 0 && errno != EAGAIN && errno != EINTR)
		disconnect();
	for (unsent_offset += sent < 0 ? 0 : (size_t)sent; unsent != NULL && unsent_offset >= unsent->length;) {
		unsent_offset -= unsent->length;
		unsent = unsent->next;
		if (is_used_once)
			acknowledge(acknowledged + 1);
	}
}

struct pollfd wire_flush(void)
{
	struct link_report report;
	if (!is_used_once && meter_take_report(&report)) {
		wire_usage.busy_us += report.busy_us;
		wire_send((struct frame){ .type = FRAME_LINK }, &report, sizeof report, NULL, 0);
	}
	if (!is_used_once && unacknowledged_bytes >= ACK_AFTER_BYTES)
		wire_send((struct frame){ .type = FRAME_ACK }, NULL, 0, NULL, 0);
	if (connection >= 0 && unsent != NULL)
		send_some();
	return (struct pollfd){ connection, (short)(POLLIN | (unsent == NULL ? 0 : POLLOUT)), 0 };
}

static void deliver(struct frame frame, const void *payload, frame_handler *handle)
{
	size_t length = frame.length;
	if ((frame.flags & FLAG_COMPRESSED) && (payload = decompress(payload, &length)) == NULL)
		die("the other member has sent a frame that cannot be decompressed");
	frame.length = (uint32_t)length;
	frame.flags &= ~FLAG_COMPRESSED;
	if (frame.type == FRAME_LINK && length == sizeof(struct link_report)) {
		const struct link_report *report = payload;
		compresses = report->wants_compression != 0;
		wire_usage.busy_us += report->busy_us;
	} else if (frame.type != FRAME_ACK) {
		handle(&frame, payload);
	}
}

void wire_receive(frame_handler *handle)
{
	unsigned char *bytes = (unsigned char *)input;
	ssize_t count = read_some(connection, bytes + input_length, sizeof input - input_length);
	if (count <= 0) {
		if (count == 0 || errno != EAGAIN)
			disconnect();
		return;
	}
	size_t at = 0;
	meter_note_read(input_length > 0);
	for (input_length += (size_t)count; input_length - at >= sizeof(struct frame);) {
		const struct frame *frame = (const void *)(bytes + at);
		if (frame->length > MAX_PAYLOAD || acknowledge(frame->received) < 0)
			die("the other member has sent an invalid frame");
		size_t length = frame_bytes(frame->length);
		if (input_length - at < length)
			break;
		at += length;
		received++;
		unacknowledged_bytes += length;
		meter_note_frame(length);
		deliver(*frame, frame + 1, handle);
	}
	if (at > 0)
		memmove(bytes, bytes + at, input_length -= at);
}

/* TCP needs up to twice SILENCE_S to close an idle connection whose link is cut. */
int wire_is_up(void)
{
	static long long probe_at;
	struct tcp_info info;

	if (is_used_once)
		return 1;
	if (connection < 0 || getsockopt(connection, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof info }) < 0)
		return 0;
	if (info.tcpi_last_ack_recv >= PROBE_INTERVAL_MS && time_until(probe_at) == 0) {
		probe_at = monotonic_ms() + PROBE_INTERVAL_MS;
		wire_send((struct frame){ .type = FRAME_ACK }, NULL, 0, NULL, 0);
	}
	return info.tcpi_last_ack_recv < MAX_ANSWER_AGE_MS;
}

void newcomer_open(struct newcomer *newcomer, int fd)
{
	if (newcomer->fd >= 0)
		close(newcomer->fd);
	*newcomer = (struct newcomer){ .fd = fd };
}

int wire_greet(int fd)
{
	struct hello hello = { .received = received, .sender = own_id };
	memcpy(hello.token, token, sizeof token);
	return write(fd, &hello, sizeof hello) == sizeof hello ? 0 : -1;
}

void wire_refuse(int fd)
{
	struct hello hello = { 0 };
	write_all(fd, &hello, sizeof hello);
}

static void tune(int fd)
{
	static const int options[][3] = {
		{ IPPROTO_TCP, TCP_NODELAY, 1 },
		{ SOL_SOCKET, SO_KEEPALIVE, 1 },
		{ IPPROTO_TCP, TCP_KEEPIDLE, SILENCE_S },
		{ IPPROTO_TCP, TCP_KEEPINTVL, 1 },
		{ IPPROTO_TCP, TCP_USER_TIMEOUT, SILENCE_S * 1000 },
	};
	for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
		setsockopt(fd, options[i][0], options[i][1], &options[i][2], sizeof(int));
}

void wire_use_once(int fd)
{
	is_used_once = 1;
	fcntl(fd, F_SETFL, O_NONBLOCK);
	tune(connection = fd);
}

int wire_adopt(struct newcomer *newcomer, int answers)
{
	const struct hello *hello = &newcomer->hello;
	ssize_t count = read_some(newcomer->fd, (char *)hello + newcomer->length, sizeof *hello - newcomer->length);
	if (count < 0 && errno == EAGAIN)
		return 0;
	if (count > 0 && (newcomer->length += (size_t)count) < sizeof *hello)
		return 0;
	int is_stranger = count > 0 && !are_equal_secrets(hello->token, token, sizeof token);
	int is_successor = count > 0 && !is_stranger && peer_id != 0 && hello->sender != peer_id;
	/* A stopped server finds the outdated hellos of connections that the client has given up. */
	int is_outdated = hello->received < acknowledged || hello->received > queued;
	if (is_stranger && answers)
		wire_refuse(newcomer->fd);
	if (count <= 0 || is_stranger || is_successor || is_outdated || (answers && wire_greet(newcomer->fd) < 0)) {
		newcomer_open(newcomer, -1);
		return is_successor || (is_stranger && !answers) ? -1 : 0;
	}
	peer_id = hello->sender;
	disconnect();
	unsent = NULL;
	acknowledge(hello->received);
	unsent = oldest;
	unsent_offset = 0;
	tune(connection = newcomer->fd);
	newcomer->fd = -1;
	return 0;
}
