/* Carries calls to file servers without ever blocking, and fails them when a member does not answer. */
#define _GNU_SOURCE
#include "connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/clock.h"
#include "complete.h"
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

/* The mark keeps the job from migrating to a member without /mfs (host/mfs-blockers.ts). */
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

struct call *call_new(struct request request, const char *path, const void *data, size_t length)
{
	size_t path_size = strlen(path) + 1;
	struct call *call = malloc(sizeof *call + path_size + length);
	if (call == NULL)
		return NULL;
	request.length = (uint32_t)(path_size + length);
	*call = (struct call){ .request = request };
	memcpy(call->payload, path, path_size);
	if (length > 0)
		memcpy(call->payload + path_size, data, length);
	return call;
}

static void finish_first(struct connection *connection, int error, size_t length)
{
	struct call *call = connection->first;
	traffic_count(connection, call->request.length + length);
	connection->first = call->next;
	connection->progress_ms = monotonic_ms();
	complete(connection, call, error, connection->data, length);
}

/* The waiting calls are sent again on the next connection. */
static void disconnect(struct connection *connection)
{
	if (connection->fd >= 0)
		close(connection->fd);
	free(connection->data);
	connection->data = NULL;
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
		finish_first(connection, error, 0);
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
	char path[PATH_MAX];
	for (struct handle *handle = connection->handles; handle != NULL; handle = handle->next_of_connection) {
		struct request request = { .operation = MFS_OPEN, .handle = handle->id, .flags = handle->flags };
		request.offset = handle->node->attributes.ino;
		request.is_deliberate = 1;
		struct call *call = node_path(handle->node, NULL, path) == 0 ? call_new(request, path, NULL, 0) : NULL;
		if (call == NULL)
			continue;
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
		size_t length = sizeof call->request + call->request.length;
		const char *bytes = (const char *)call + offsetof(struct call, request);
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
static void handle_response(struct connection *connection)
{
	int error = connection->response.error;
	if (error == MFS_RECONNECT)
		return disconnect(connection);
	if (error < 0 || error > MAX_ERRNO || error == ENOSYS)
		error = EIO;
	if (connection->state == GREETING)
		return error == 0 ? become_ready(connection) : fail(connection, error);
	if (connection->first == NULL || connection->first == connection->unsent)
		return fail(connection, EIO);
	finish_first(connection, error, connection->response.length);
}

/* Reads at most one response, so that no member can keep this process to itself. */
static void receive(struct connection *connection)
{
	const size_t head = sizeof connection->response;
	while (connection->received < head || connection->received < head + connection->response.length) {
		size_t at = connection->received;
		if (at == head && connection->response.length > MAX_DATA)
			return fail(connection, EIO);
		if (at == head && connection->data == NULL && (connection->data = malloc(MAX_DATA)) == NULL)
			return fail(connection, ENOMEM);
		char *into = at < head ? (char *)&connection->response + at : connection->data + (at - head);
		ssize_t n = recv(connection->fd, into, (at < head ? head : head + connection->response.length) - at, 0);
		if (n < 0 && errno == EAGAIN)
			return;
		if (n <= 0)
			return lose(connection, n == 0 ? ECONNRESET : errno);
		connection->received += (size_t)n;
	}
	connection->received = 0;
	handle_response(connection);
}

void connection_send(struct connection *connection, struct call *call)
{
	long long now = monotonic_ms();
	if (connection->failure != 0 && now < connection->retry_ms)
		return complete(connection, call, connection->failure, NULL, 0);
	if (connection->first == NULL) {
		connection->first = call;
		connection->progress_ms = connection->counted_ms = now;
	} else
		connection->last->next = call;
	connection->last = call;
	if (connection->state == READY && connection->unsent == NULL) {
		connection->unsent = call;
		transmit(connection);
	}
}

/* Acts on the connection's timeouts. Returns the time of the next one, or 0 if there is none. */
static long long check_time(struct connection *connection, long long now)
{
	long long limit = connection->state == READY ? RESPONSE_TIMEOUT_MS : RESTART_TIMEOUT_MS;
	if (connection->first != NULL && now >= connection->progress_ms + limit)
		fail(connection, ETIMEDOUT);
	if (connection->first != NULL && connection->state == DISCONNECTED && now >= connection->retry_ms)
		begin_connecting(connection);
	if (connection->first != NULL)
		return connection->state == DISCONNECTED ? connection->retry_ms : connection->progress_ms + limit;
	return connection->handles != NULL ? 0 : connection->progress_ms + IDLE_MS;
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
