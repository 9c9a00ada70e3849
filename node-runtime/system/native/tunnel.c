/* Multiplexes connections over the two tunnel channels. Each has its own window, so a slow reader blocks no other. */
#define _GNU_SOURCE
#include "tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	MESSAGE_OPEN = 'O',   /* to the deputy: u16le port */
	MESSAGE_PORTS = 'P',  /* to the shim: u16le for each port */
	MESSAGE_DATA = 'D',
	MESSAGE_CREDIT = 'W', /* the receiver has delivered another CREDIT_BYTES */
	MESSAGE_END = 'F',    /* the sender's socket has reached the end of its input */
	MESSAGE_LOST = 'L',   /* the sender's socket has received descriptors */
	MESSAGE_CLOSE = 'C',  /* the sender's last message; the number is free again once both ends have sent it */
};

enum { HEAD = 4, MAX_PAYLOAD = 16384, CREDIT_BYTES = 16384, WINDOW_BYTES = 128 * 1024 };

struct connection {
	int is_used, fd;
	int polled;           /* the index of its poll entry, or -1 */
	struct ring received; /* data for the socket */
	uint64_t credited;
	size_t credit;        /* how much the peer can still buffer */
	int end_sent, end_received, close_sent, close_received;
	int is_shut, write_failed, read_failed;
};

static struct connection connections[MAX_CONNECTIONS];
static int limit; /* the connections from this number on have never been used */
static struct tunnel_end self;
static int has_lost_descriptors;

void tunnel_open(struct tunnel_end end)
{
	self = end;
}

void tunnel_reset(void)
{
	for (struct connection *at = connections; at < connections + limit; at++) {
		if (at->is_used && !at->close_sent) {
			setsockopt(at->fd, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 }, sizeof(struct linger));
			close(at->fd);
		}
		free(at->received.bytes);
		*at = (struct connection){ .polled = -1 };
	}
	self.out->ring.base = self.out->ring.end = self.out->sent = 0;
	self.in->ring.base = self.in->ring.end = self.in->taken = 0;
}

static int has_space(size_t length)
{
	return ring_space(&self.out->ring) >= HEAD + length;
}

static int send_message(int type, int number, const unsigned char *payload, size_t length)
{
	struct ring *ring = &self.out->ring;
	unsigned char head[HEAD] = { (unsigned char)type, (unsigned char)number, length & 255, (unsigned char)(length >> 8) };
	if (!has_space(length))
		return 0;
	ring_put(ring, ring->end, head, HEAD);
	if (length > 0)
		ring_put(ring, ring->end, payload, length);
	return 1;
}

static void begin(int number, int fd)
{
	struct ring ring = { .bytes = malloc(WINDOW_BYTES), .size = WINDOW_BYTES };
	int failed = fd < 0 || ring.bytes == NULL;
	connections[number] = (struct connection){ .is_used = 1, .fd = fd, .polled = -1, .received = ring, .credit = WINDOW_BYTES };
	connections[number].read_failed = connections[number].write_failed = failed;
	limit = number < limit ? limit : number + 1;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
}

static int free_number(void)
{
	for (int i = 0; i < MAX_CONNECTIONS; i++)
		if (!connections[i].is_used)
			return i;
	return -1;
}

int tunnel_has_room(void)
{
	return has_space(2) && free_number() >= 0;
}

void tunnel_add(int fd, unsigned port)
{
	int number = free_number();
	send_message(MESSAGE_OPEN, number, (unsigned char[]){ port & 255, (unsigned char)(port >> 8) }, 2);
	begin(number, fd);
}

/* The program's options must not hold data back. */
void tunnel_adopt(int fd)
{
	fcntl(fd, F_SETFL, O_NONBLOCK);
	setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &(int){ 1 }, sizeof(int));
	setsockopt(fd, IPPROTO_TCP, TCP_CORK, &(int){ 0 }, sizeof(int));
	if (free_number() >= 0)
		begin(free_number(), fd);
}

int tunnel_has_lost_descriptors(void)
{
	return has_lost_descriptors;
}

int tunnel_send_ports(const unsigned *ports, size_t count)
{
	unsigned char bytes[2 * MAX_FORWARDED_PORTS];
	for (size_t i = 0; i < count; i++) {
		bytes[2 * i] = ports[i] & 255;
		bytes[2 * i + 1] = (unsigned char)(ports[i] >> 8);
	}
	return send_message(MESSAGE_PORTS, 0, bytes, 2 * count);
}

static void receive_ports(const unsigned char *payload, size_t length)
{
	unsigned ports[MAX_FORWARDED_PORTS];
	size_t count = 0;
	for (; count < length / 2 && count < MAX_FORWARDED_PORTS; count++)
		ports[count] = payload[2 * count] | (unsigned)payload[2 * count + 1] << 8;
	self.listen(ports, count);
}

static void release_if_closed(struct connection *connection)
{
	if (!connection->close_sent || !connection->close_received)
		return;
	free(connection->received.bytes);
	*connection = (struct connection){ .polled = -1 };
}

/* The peer is another member, so a message that fits no connection is ignored. */
static void receive(int type, int number, const unsigned char *payload, size_t length)
{
	struct connection *connection = &connections[number % MAX_CONNECTIONS];
	struct ring *ring = &connection->received;
	if (type == MESSAGE_PORTS && self.listen != NULL)
		receive_ports(payload, length);
	if (type == MESSAGE_OPEN && self.connect != NULL && length == 2 && !connection->is_used)
		begin(number % MAX_CONNECTIONS, self.connect(payload[0] | (unsigned)payload[1] << 8));
	if (!connection->is_used)
		return;
	if (type == MESSAGE_DATA && connection->write_failed)
		ring->base = ring->end += length;
	else if (type == MESSAGE_DATA && ring_put(ring, ring->end, payload, length) < 0)
		connection->read_failed = connection->write_failed = 1;
	connection->credit += type == MESSAGE_CREDIT ? CREDIT_BYTES : 0;
	has_lost_descriptors |= type == MESSAGE_LOST;
	connection->end_received |= type == MESSAGE_END;
	connection->close_received |= type == MESSAGE_CLOSE;
	release_if_closed(connection);
}

static void receive_all(void)
{
	static unsigned char message[HEAD + UINT16_MAX];
	struct ring *ring = &self.in->ring;
	while (ring_copy(ring, ring->base, message, HEAD) == HEAD) {
		size_t length = message[2] | (size_t)message[3] << 8;
		if (ring_used(ring) < HEAD + length)
			break;
		ring->base += ring_copy(ring, ring->base, message, HEAD + length);
		receive(message[0], message[1], message + HEAD, length);
	}
	self.in->taken = ring->base;
}

static int can_read(const struct connection *connection)
{
	return !connection->end_sent && !connection->read_failed && !connection->close_received && connection->credit > 0 &&
	       has_space(MAX_PAYLOAD);
}

static int can_write(const struct connection *connection)
{
	return !connection->write_failed &&
	       (ring_used(&connection->received) > 0 || (connection->end_received && !connection->is_shut));
}

/* Only a hangup tells a Unix socket that was closed from one that was shut down for writing. */
static int awaits_hangup(const struct connection *connection)
{
	return connection->end_sent && !connection->is_shut && !connection->write_failed;
}

int tunnel_frame(const struct stream_frame *frame)
{
	return frame->type == STREAM_DATA ? ring_put(&self.in->ring, frame->offset, frame->payload, frame->length) : -1;
}

int tunnel_is_read(void)
{
	for (const struct connection *at = connections; at < connections + limit; at++)
		if (at->is_used && !at->end_sent && !at->read_failed && !at->close_received)
			return 0;
	return 1;
}

int tunnel_is_delivered(void)
{
	for (const struct connection *at = connections; at < connections + limit; at++)
		if (at->is_used && !at->write_failed && ring_used(&at->received) > 0)
			return 0;
	return 1;
}

int tunnel_poll(struct pollfd *fds)
{
	int count = 0;
	for (int i = 0; i < limit; i++) {
		struct connection *connection = &connections[i];
		int is_open = connection->is_used && !connection->close_sent;
		short events = is_open ? (can_read(connection) ? POLLIN : 0) | (can_write(connection) ? POLLOUT : 0) : 0;
		int is_polled = events != 0 || (is_open && awaits_hangup(connection));
		connection->polled = is_polled ? count : -1;
		if (is_polled)
			fds[count++] = (struct pollfd){ .fd = connection->fd, .events = events };
	}
	return count;
}

static int is_unix(int fd)
{
	int family = 0;
	getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){ sizeof family });
	return family == AF_UNIX;
}

static void read_socket(struct connection *connection, int number)
{
	static unsigned char bytes[MAX_PAYLOAD];
	struct iovec buffer = { bytes, connection->credit < sizeof bytes ? connection->credit : sizeof bytes };
	struct msghdr message = { .msg_iov = &buffer, .msg_iovlen = 1 };
	ssize_t n = recvmsg(connection->fd, &message, 0);
	if (n > 0 && message.msg_flags & MSG_CTRUNC && is_unix(connection->fd)) {
		has_lost_descriptors = connection->read_failed = connection->write_failed = 1;
		send_message(MESSAGE_LOST, number, NULL, 0);
	} else if (n > 0) {
		send_message(MESSAGE_DATA, number, bytes, (size_t)n);
		connection->credit -= (size_t)n;
	} else if (n == 0 && !connection->write_failed) {
		connection->end_sent = send_message(MESSAGE_END, number, NULL, 0);
	} else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
		/* A failed write has consumed the error of a reset, which then looks like the end of the input. */
		connection->read_failed = connection->write_failed = 1;
	}
}

static void write_socket(struct connection *connection)
{
	struct ring *ring = &connection->received;
	if (ring_used(ring) == 0) {
		shutdown(connection->fd, SHUT_WR);
		connection->is_shut = 1;
	} else if (ring_write(ring, connection->fd, ring->size) < 0 && errno != EAGAIN && errno != EINTR) {
		connection->write_failed = 1;
	}
}

/* A connection that did not end in both directions is reset, so that its program does not take it for complete. */
static void close_if_done(struct connection *connection, int number)
{
	int is_read = connection->end_sent || connection->read_failed || connection->close_received;
	int is_written = connection->is_shut || connection->write_failed || (connection->close_received && !can_write(connection));
	if (!is_read || !is_written || !send_message(MESSAGE_CLOSE, number, NULL, 0))
		return;
	if (!connection->end_sent || !connection->is_shut)
		setsockopt(connection->fd, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 }, sizeof(struct linger));
	close(connection->fd);
	connection->close_sent = connection->write_failed = 1;
	release_if_closed(connection);
}

void tunnel_move(const struct pollfd *fds)
{
	receive_all();
	for (int i = 0; i < limit; i++) {
		struct connection *connection = &connections[i];
		if (!connection->is_used || connection->close_sent)
			continue;
		int events = connection->polled < 0 ? 0 : fds[connection->polled].revents;
		if (events & (POLLHUP | POLLERR) && awaits_hangup(connection))
			connection->write_failed = 1;
		if (events & ~POLLOUT && can_read(connection))
			read_socket(connection, i);
		if (events & ~POLLIN && can_write(connection))
			write_socket(connection);
		/* Discarded data earns credit too. The peer's program may read only after it has sent its own data. */
		if (connection->write_failed)
			connection->received.base = connection->received.end;
		while (connection->received.base - connection->credited >= CREDIT_BYTES && send_message(MESSAGE_CREDIT, i, NULL, 0))
			connection->credited += CREDIT_BYTES;
		close_if_done(connection, i);
	}
}
