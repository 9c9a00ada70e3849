/* Carries calls to file servers without ever blocking, and fails them when a member does not answer. */
#define _GNU_SOURCE
#include "connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/clock.h"
#include "complete.h"
#include "handles.h"
#include "members.h"
#include "traffic.h"

#define OVERLAY_NAMESPACE "/run/netns/plumpos"

enum {
	RETRY_DELAY_MS = 250,
	/* A member whose kernel answers and whose agent does not gets this long, because the agent may be restarting. */
	RESTART_TIMEOUT_MS = 30000,
	/* The caller cannot even be killed while it waits, so there is a limit for a server that merely stalls. */
	RESPONSE_TIMEOUT_MS = 60000,
	/* After a failure, calls fail at once for this long. Otherwise each component of a path would wait anew. */
	FAILURE_MS = 3000,
	IDLE_MS = 30000,
	MAX_ERRNO = 133,
};

static struct connection *connections[MAX_CONNECTIONS];
static size_t count;

struct connection *connection_at(size_t index)
{
	return index < count ? connections[index] : NULL;
}

/* The mark keeps the job from migrating to a member without /mfs (jobs/host/files/mfs-obstacles.ts). */
static void mark_job(const char *job)
{
	char path[128];
	snprintf(path, sizeof path, RUN_DIR "/guests/%s/uses-mfs", job);
	mknod(path, S_IFREG | 0600, 0);
}

struct connection *connection_for(const char *hello, const char *address)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(connections[i]->hello, hello) == 0 && strcmp(connections[i]->address, address) == 0)
			return connections[i];
	struct connection *connection = count == MAX_CONNECTIONS ? NULL : calloc(1, sizeof *connection);
	if (connection == NULL || (connection->hello = strdup(hello)) == NULL) {
		free(connection);
		return NULL;
	}
	snprintf(connection->address, sizeof connection->address, "%s", address);
	if (sscanf(hello, "job %15s", connection->job) == 1)
		mark_job(connection->job);
	connection->fd = -1;
	return connections[count++] = connection;
}

struct call *call_new(struct share_call request, const char *path, const void *data, size_t length)
{
	static uint64_t last_unique;
	size_t path_size = strlen(path) + 1, payload = sizeof request + path_size + length + 1;
	struct call *call = calloc(1, offsetof(struct call, frame) + frame_bytes(payload));
	if (call == NULL)
		return NULL;
	request.unique = ++last_unique;
	call->frame = (struct frame){ .length = (uint32_t)payload, .type = FRAME_REQUEST };
	call->request = request;
	memcpy(call->payload, path, path_size);
	if (length > 0)
		memcpy(call->payload + path_size, data, length);
	return call;
}

/* Finishes the call after `previous`, or the first one. */
static void finish(struct connection *connection, struct call *previous, int error, const void *data, size_t length)
{
	struct call **link = previous == NULL ? &connection->first : &previous->next, *call = *link;
	connection->progress_ms = monotonic_ms();
	if (call->request.opcode == FUSE_SETLKW)
		connection->counted_ms = connection->progress_ms;
	traffic_count(connection, call->frame.length - sizeof call->request + length);
	if ((*link = call->next) == NULL)
		connection->last = previous;
	complete(connection, call, error, data, length);
}

/* A wait for a lock may take any time. */
static int expects_response(const struct connection *connection)
{
	const struct call *call = connection->first;
	while (call != NULL && connection->state == READY && call->request.opcode == FUSE_SETLKW)
		call = call->next;
	return call != NULL;
}

/* The waiting calls are sent again on the next connection. */
static void disconnect(struct connection *connection)
{
	if (connection->fd >= 0)
		close(connection->fd);
	free(connection->response);
	connection->response = NULL;
	connection->fd = -1;
	connection->state = DISCONNECTED;
	connection->unsent = NULL;
	connection->sent = connection->received = 0;
	connection->failure = 0;
	connection->retry_ms = monotonic_ms() + RETRY_DELAY_MS;
}

static void fail(struct connection *connection, int error)
{
	disconnect(connection);
	if (connection->first == NULL)
		return;
	connection->failure = error;
	connection->retry_ms = monotonic_ms() + FAILURE_MS;
	while (connection->first != NULL)
		finish(connection, NULL, error, NULL, 0);
}

/* A call that a lost server may have executed is never repeated. */
static void lose(struct connection *connection, int error)
{
	int was_closed = error == ECONNREFUSED || error == ECONNRESET || error == EPIPE;
	if (was_closed && connection->state != READY)
		disconnect(connection);
	else
		fail(connection, was_closed ? EIO : EHOSTDOWN);
}

/* Makes a socket fail when its peer's kernel has been silent for 8 s, which is before the server frees its locks. */
static void watch_peer(int fd)
{
	int on = 1, probe_s = 2, timeout_ms = 8000;
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof probe_s);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

static void begin_connecting(struct connection *connection)
{
	struct sockaddr_in6 to = { .sin6_family = AF_INET6, .sin6_port = htons(MFS_PORT) };
	members_refresh();
	const struct member *member = member_with_address(connection->address);
	if (member == NULL || !member->is_alive || inet_pton(AF_INET6, connection->address, &to.sin6_addr) != 1)
		return fail(connection, EHOSTDOWN);
	int overlay = open(OVERLAY_NAMESPACE, O_RDONLY | O_CLOEXEC);
	if (setns(overlay, CLONE_NEWNET) == 0)
		connection->fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	close(overlay);
	if (connection->fd < 0)
		return fail(connection, ENETDOWN);
	watch_peer(connection->fd);
	connection->state = CONNECTING;
	if (connect(connection->fd, (struct sockaddr *)&to, sizeof to) < 0 && errno != EINPROGRESS)
		lose(connection, errno);
}

static void greet(struct connection *connection)
{
	size_t length = strlen(connection->hello);
	errno = EPIPE;
	if (send(connection->fd, connection->hello, length, 0) != (ssize_t)length)
		return lose(connection, errno);
	connection->state = GREETING;
}

/* Puts the calls that open the caller's files again before the waiting ones. */
static void become_ready(struct connection *connection)
{
	for (struct call *next, *call = handles_reopen(connection); call != NULL; call = next) {
		next = call->next;
		if ((call->next = connection->first) == NULL)
			connection->last = call;
		connection->first = call;
	}
	connection->state = READY;
	connection->unsent = connection->first;
	connection->counted_ms = monotonic_ms();
}

/* An error is left for `receive` to find, which first reads the responses that have arrived. */
static void transmit(struct connection *connection)
{
	for (struct call *call; (call = connection->unsent) != NULL;) {
		size_t length = frame_bytes(call->frame.length);
		const char *bytes = (const char *)call + offsetof(struct call, frame);
		ssize_t n = send(connection->fd, bytes + connection->sent, length - connection->sent, 0);
		if (n < 0 && errno != EAGAIN)
			shutdown(connection->fd, SHUT_RD);
		if (n < 0 || (connection->sent += (size_t)n) < length)
			return;
		connection->sent = 0;
		connection->unsent = call->next;
	}
}

/* The server is untrusted. ENOSYS in particular would make the kernel drop the operation for all members. */
static void handle_reply(struct connection *connection, const struct fuse_out_header *head, size_t length)
{
	int error = head->error > 0 || head->error < -MAX_ERRNO || head->error == -ENOSYS ? EIO : -head->error;
	if (head->unique == 0 && error == SHARE_RECONNECT)
		return disconnect(connection);
	if (connection->state == GREETING)
		return error == 0 ? become_ready(connection) : fail(connection, error);
	struct call *previous = NULL, *call = connection->first;
	for (; call != connection->unsent && call->request.unique != head->unique; call = call->next)
		previous = call;
	if (call == connection->unsent)
		return fail(connection, EIO);
	finish(connection, previous, error, head + 1, length - sizeof *head);
}

/* Reads at most one frame, so that no member can keep this process to itself. Invalidations do not concern /mfs. */
static void receive(struct connection *connection)
{
	if (connection->response == NULL && (connection->response = malloc(frame_bytes(MAX_PAYLOAD))) == NULL)
		return fail(connection, ENOMEM);
	const struct frame *frame = connection->response;
	for (;;) {
		size_t at = connection->received;
		if (at >= sizeof *frame && (frame->length > MAX_PAYLOAD || frame->length < sizeof(struct fuse_out_header)))
			return fail(connection, EIO);
		size_t wanted = at < sizeof *frame ? sizeof *frame : frame_bytes(frame->length);
		if (at == wanted)
			break;
		ssize_t n = recv(connection->fd, (char *)connection->response + at, wanted - at, 0);
		if (n < 0 && errno == EAGAIN)
			return;
		if (n <= 0)
			return lose(connection, n == 0 ? ECONNRESET : errno);
		connection->received += (size_t)n;
	}
	connection->received = 0;
	if (frame->type == FRAME_REPLY)
		handle_reply(connection, (const void *)(frame + 1), frame->length);
}

void connection_send(struct connection *connection, struct call *call)
{
	long long now = monotonic_ms();
	if (connection->failure != 0 && now < connection->retry_ms)
		return complete(connection, call, connection->failure, NULL, 0);
	if (!expects_response(connection))
		connection->progress_ms = connection->counted_ms = now;
	*(connection->first == NULL ? &connection->first : &connection->last->next) = call;
	connection->last = call;
	if (connection->state == READY && connection->unsent == NULL) {
		connection->unsent = call;
		transmit(connection);
	}
}

void connections_interrupt(uint64_t unique)
{
	for (size_t i = 0; i < count; i++)
		for (const struct call *call = connections[i]->first; call != NULL; call = call->next) {
			if (call->unique != unique || call->request.opcode != FUSE_SETLKW)
				continue;
			struct share_call request = { .opcode = FUSE_INTERRUPT, .body.interrupt = { call->request.unique } };
			struct call *interrupt = call_new(request, "", NULL, 0);
			if (interrupt != NULL)
				connection_send(connections[i], interrupt);
			return;
		}
}

/* Acts on the connection's timeouts. Returns the time of the next one, or 0 if there is none. */
static long long check_time(struct connection *connection, long long now)
{
	long long limit = connection->state == READY ? RESPONSE_TIMEOUT_MS : RESTART_TIMEOUT_MS;
	if (expects_response(connection) && now >= connection->progress_ms + limit)
		fail(connection, ETIMEDOUT);
	if (connection->first != NULL && connection->state == DISCONNECTED && now >= connection->retry_ms)
		begin_connecting(connection);
	if (expects_response(connection))
		return connection->state == DISCONNECTED ? connection->retry_ms : connection->progress_ms + limit;
	return connection->handles != NULL || connection->first != NULL ? 0 : connection->progress_ms + IDLE_MS;
}

size_t connections_prepare(struct pollfd *fds, int *timeout_ms)
{
	long long now = monotonic_ms();
	for (size_t i = 0; i < count;) {
		struct connection *connection = connections[i];
		long long due = check_time(connection, now);
		if (connection->first == NULL && connection->handles == NULL && due <= now) {
			disconnect(connection);
			free(connection->hello);
			free(connection);
			connections[i] = connections[--count];
			continue;
		}
		if (due != 0 && (*timeout_ms < 0 || due - now < *timeout_ms))
			*timeout_ms = due < now ? 0 : (int)(due - now);
		int writes = connection->state == CONNECTING || connection->unsent != NULL;
		fds[i++] = (struct pollfd){ connection->fd, writes ? POLLIN | POLLOUT : POLLIN, 0 };
	}
	return count;
}

void connections_advance(const struct pollfd *fds, size_t polled)
{
	for (size_t i = 0; i < polled; i++) {
		struct connection *connection = connections[i];
		if (fds[i].revents != 0 && connection->state == CONNECTING)
			greet(connection);
		else if (fds[i].revents & ~POLLOUT)
			receive(connection);
		if (fds[i].revents != 0)
			transmit(connection);
	}
}
