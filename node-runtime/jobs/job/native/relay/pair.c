/* The state machine of one relayed connection: greeting, routing, and then forwarding in both directions. */
#define _GNU_SOURCE
#include "pair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "native/unix.h"
#include "forward.h"
#include "held.h"
#include "overlay.h"
#include "route.h"

struct pair *pair_new(int fd, long long now)
{
	struct pair *pair = calloc(1, sizeof *pair);
	if (pair == NULL) {
		close(fd);
		return NULL;
	}
	pair->near.fd = fd;
	pair->far.fd = -1;
	pair->deadline = now + GREETING_MS;
	return pair;
}

void pair_free(struct pair *pair)
{
	free(pair->near.rest);
	free(pair->far.rest);
	if (pair->near.fd >= 0)
		close(pair->near.fd);
	if (pair->far.fd >= 0)
		close(pair->far.fd);
	free(pair);
}

void pair_poll(const struct pair *pair, struct pollfd fds[2])
{
	const struct half *near = &pair->near, *far = &pair->far;
	fds[0] = (struct pollfd){ .fd = near->fd, .events = POLLIN };
	fds[1] = (struct pollfd){ .fd = far->fd, .events = pair->state == PAIR_CONNECTING ? POLLOUT : POLLIN };
	if (pair->state != PAIR_GREETING)
		fds[0].events = 0;
	if (pair->state != PAIR_OPEN && pair->state != PAIR_ENDING)
		return;
	fds[0].events = (near->length == 0 ? POLLIN : 0) | (far->length > 0 ? POLLOUT : 0);
	fds[1].events = (far->length == 0 ? POLLIN : 0) | (near->length > 0 ? POLLOUT : 0);
	for (int i = 0; i < 2; i++) /* poll reports a hangup even with no events set, which would spin */
		if (fds[i].events == 0)
			fds[i].fd = -1;
}

/* A short answer always fits into the empty socket, so a client that cannot take it is dropped. */
static void answer(struct pair *pair, const char *text)
{
	if (send(pair->near.fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT) < 0 || *text != '+')
		pair->state = PAIR_OVER;
	else
		pair->state = PAIR_OPEN;
}

static void refuse(struct pair *pair)
{
	answer(pair, pair->from_deputy ? "-125 the job is not known here any more\n" : "-\n");
}

static void answer_retry(struct pair *pair)
{
	answer(pair, pair->from_deputy ? "w\n" : "-\n");
}

static void send_greeting(struct pair *pair)
{
	size_t length = strlen(pair->greeting);
	if (send(pair->far.fd, pair->greeting, length, MSG_NOSIGNAL) != (ssize_t)length)
		answer_retry(pair);
	else
		pair->state = PAIR_ASKING;
}

static void ask_peer(struct pair *pair, const struct route *route)
{
	memcpy(pair->greeting, route->greeting, sizeof pair->greeting);
	pair->far.is_framed = 1;
	pair->state = PAIR_CONNECTING;
	if ((pair->far.fd = held_take(&route->address.sin6_addr)) >= 0)
		send_greeting(pair);
	else if ((pair->far.fd = overlay_connect(route->address)) < 0)
		answer_retry(pair);
}

static void begin(struct pair *pair, const struct route *route)
{
	char text[MAX_LINE + 8];
	memcpy(pair->id, route->id, sizeof pair->id);
	if (route->kind == ROUTE_LOCAL) {
		/* The job's user can stop the shim, so never block on its full backlog. */
		pair->far.fd = unix_connect(route->text, SOCK_NONBLOCK);
		if (pair->far.fd >= 0)
			answer(pair, "+\n");
		else
			answer_retry(pair);
	} else if (route->kind == ROUTE_PEER) {
		ask_peer(pair, route);
	} else if (route->kind == ROUTE_WAIT) {
		/* The connection is held, so that the deputy's backoff does not add to the pause of a migration. */
		pair->state = PAIR_WAITING;
		pair->deadline = monotonic_ms() + RECHECK_MS;
	} else if (route->kind == ROUTE_OVER) {
		snprintf(text, sizeof text, "-%s\n", route->text);
		answer(pair, text);
	} else if (route->kind == ROUTE_WARN) {
		snprintf(text, sizeof text, "!%s\n", route->text);
		answer(pair, text);
	} else {
		refuse(pair);
	}
}

/*
 * Reads no further than the line, because the data after it must be forwarded. Returns 1 for a complete line, 0 if more
 * is needed, and -1 on disconnect or if the line is too long.
 */
static int read_line(struct pair *pair, int fd)
{
	while (pair->length + 1 < sizeof pair->line) {
		char *start = pair->line + pair->length;
		ssize_t n = recv(fd, start, sizeof pair->line - 1 - pair->length, MSG_PEEK);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return 0;
		char *end = n <= 0 ? NULL : memchr(start, '\n', (size_t)n);
		if (n <= 0 || (n = read_some(fd, start, end == NULL ? (size_t)n : (size_t)(end + 1 - start))) <= 0)
			return -1;
		pair->length += (size_t)n;
		if (pair->line[pair->length - 1] == '\n') {
			pair->line[pair->length - 1] = 0;
			pair->length = 0;
			return 1;
		}
	}
	return -1;
}

void pair_route(struct pair *pair)
{
	char line[MAX_LINE];
	memcpy(line, pair->line, sizeof line); /* routing splits the line in place */
	struct route route = pair->from_deputy ? route_out(line, pair->user) : route_in(line, &pair->home);
	if (pair->state == PAIR_WAITING)
		pair->deadline = monotonic_ms() + GREETING_MS;
	begin(pair, &route);
}

static void read_greeting(struct pair *pair)
{
	int got = read_line(pair, pair->near.fd);
	if (got < 0)
		pair->state = PAIR_OVER;
	if (got > 0)
		pair_route(pair);
}

static void connected(struct pair *pair)
{
	int error = 0;
	socklen_t size = sizeof error;
	getsockopt(pair->far.fd, SOL_SOCKET, SO_ERROR, &error, &size);
	if (error != 0)
		answer_retry(pair);
	else
		send_greeting(pair);
}

static void read_peer_answer(struct pair *pair)
{
	int got = read_line(pair, pair->far.fd);
	if (got > 0 && strcmp(pair->line, "+") == 0)
		answer(pair, "+\n");
	else if (got != 0)
		answer_retry(pair);
}

void pair_handle_events(struct pair *pair, const struct pollfd fds[2])
{
	if (pair->state == PAIR_OPEN || pair->state == PAIR_ENDING)
		forward_bytes(pair, fds);
	else if (pair->state == PAIR_GREETING && fds[0].revents)
		read_greeting(pair);
	else if (pair->state != PAIR_GREETING && fds[0].revents & (POLLHUP | POLLERR))
		pair->state = PAIR_OVER;
	else if (pair->state == PAIR_CONNECTING && fds[1].revents)
		connected(pair);
	else if (pair->state == PAIR_ASKING && fds[1].revents)
		read_peer_answer(pair);
}
