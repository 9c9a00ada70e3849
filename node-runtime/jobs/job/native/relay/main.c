/*
 * relay: runs once per member, under init. It connects deputies and other members' relays to the shims of jobs, and
 * forwards every byte so that the agent is not in the data path. The routes are in RELAY_DIR, so it can restart.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "native/unix.h"
#include "held.h"
#include "overlay.h"
#include "pair.h"

enum { POLL_LOCAL, POLL_INNER, POLL_CONTROL, POLL_OVERLAY, POLL_PAIRS, TICK_MS = 1000 };

static struct pair *pairs;
static int pair_count;
static struct pollfd *fds; /* always has room for all pairs */

static int reserve_poll_entries(int pair_total)
{
	struct pollfd *resized = realloc(fds, (POLL_PAIRS + 2 * (size_t)pair_total) * sizeof *fds);
	if (resized == NULL)
		return -1;
	fds = resized;
	return 0;
}

static struct pair *accept_one(int listener)
{
	struct sockaddr_in6 from = { 0 };
	struct ucred peer = { .uid = (uid_t)-1 };
	socklen_t size = sizeof from, peer_size = sizeof peer;
	int fd = accept4(listener, (struct sockaddr *)&from, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd >= 0 && reserve_poll_entries(pair_count + 1) < 0) {
		close(fd);
		return NULL;
	}
	struct pair *pair = fd < 0 ? NULL : pair_new(fd, monotonic_ms());
	if (pair == NULL)
		return NULL;
	pair->near.is_framed = from.sin6_family == AF_INET6;
	if (pair->near.is_framed)
		overlay_set_keepalive(fd);
	else
		pair->from_deputy = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) == 0;
	pair->user = peer.uid;
	pair->home = from.sin6_addr;
	pair->next = pairs;
	pairs = pair;
	pair_count++;
	return pair;
}

/* A job has one deputy, so only its newest connection may wait. That bounds the number of waiting connections. */
static void drop_other_waiters(const struct pair *newest)
{
	for (struct pair *pair = pairs; pair != NULL; pair = pair->next)
		if (pair != newest && pair->state == PAIR_WAITING && strcmp(pair->id, newest->id) == 0)
			pair->state = PAIR_OVER;
}

static void handle_events(struct pair *pair, const struct pollfd fds[2])
{
	int was_greeting = pair->state == PAIR_GREETING;
	pair_handle_events(pair, fds);
	if (was_greeting && pair->state == PAIR_WAITING)
		drop_other_waiters(pair);
}

/* The kernel would go on sending to a silent host after the close, and the data could arrive much later. */
static void drop_unsent(int fd)
{
	int bytes = 0;

	if (ioctl(fd, SIOCOUTQ, &bytes) == 0 && bytes > 0)
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = 1 }, sizeof(struct linger));
}

/* Handles `close ID`. No earlier route of that job forwards data after the answer. A waiting deputy is routed again. */
static void control(int fd)
{
	char line[MAX_LINE];
	ssize_t n = read_some(fd, line, sizeof line - 1);
	if (n > 6) {
		line[n] = 0;
		line[strcspn(line, "\n")] = 0;
		for (struct pair *pair = pairs; pair != NULL; pair = pair->next) {
			if (strncmp(line, "close ", 6) != 0 || strcmp(pair->id, line + 6) != 0)
				continue;
			if (pair->state == PAIR_WAITING) {
				pair_route(pair);
				continue;
			}
			drop_unsent(pair->far.fd);
			pair->state = PAIR_OVER;
		}
	}
	write_all(fd, "ok\n", 3);
	close(fd);
}

/* Frees finished and timed-out pairs. If too many have not sent their greeting, also frees the oldest of those. */
static void sweep(void)
{
	long long now = monotonic_ms();
	struct pair **oldest = NULL;
	int ungreeted = 0;
	held_expire(now);
	for (struct pair **link = &pairs; *link != NULL;) {
		struct pair *pair = *link;
		if (pair->state == PAIR_WAITING && now > pair->deadline)
			pair_route(pair);
		if (pair->state == PAIR_OVER || (pair->state != PAIR_OPEN && now > pair->deadline)) {
			*link = pair->next;
			pair_free(pair);
			pair_count--;
			continue;
		}
		if (pair->state == PAIR_GREETING) {
			ungreeted++;
			oldest = link;
		}
		link = &pair->next;
	}
	if (ungreeted > MAX_UNGREETED) {
		struct pair *pair = *oldest;
		*oldest = pair->next;
		pair_free(pair);
		pair_count--;
	}
}

static void serve(int local, int inner, int ctl)
{
	int control_client = -1; /* the agent's connection, whose request may arrive later */
	for (;;) {
		nfds_t count = POLL_PAIRS;
		fds[POLL_LOCAL] = (struct pollfd){ .fd = local, .events = POLLIN };
		fds[POLL_INNER] = (struct pollfd){ .fd = inner, .events = POLLIN };
		fds[POLL_CONTROL] = (struct pollfd){ .fd = control_client < 0 ? ctl : control_client, .events = POLLIN };
		fds[POLL_OVERLAY] = (struct pollfd){ .fd = overlay_listener(), .events = POLLIN };
		for (struct pair *pair = pairs; pair != NULL; pair = pair->next, count += 2)
			pair_poll(pair, fds + count);
		poll(fds, count, TICK_MS);
		count = POLL_PAIRS;
		for (struct pair *pair = pairs; pair != NULL; pair = pair->next, count += 2)
			handle_events(pair, fds + count);
		if (fds[POLL_CONTROL].revents && control_client >= 0) {
			control(control_client);
			control_client = -1;
		} else if (fds[POLL_CONTROL].revents)
			control_client = accept4(ctl, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		sweep();
		if (fds[POLL_LOCAL].revents)
			accept_one(local);
		if (fds[POLL_INNER].revents)
			accept_one(inner);
		if (fds[POLL_OVERLAY].revents)
			accept_one(fds[POLL_OVERLAY].fd);
	}
}

/* Returns -1 on a node, which lacks the directory's parent, and if a relay of another mount namespace has the socket. */
static int listen_for_inner_jobs(void)
{
	mkdir(INNER_DIR, 0755);
	int other = unix_connect(INNER_RELAY_SOCKET, 0);
	if (other < 0)
		return unix_listen(INNER_RELAY_SOCKET, 0666);
	close(other);
	return -1;
}

int main(void)
{
	struct rlimit files;
	signal(SIGPIPE, SIG_IGN);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	umask(022);
	if ((mkdir(RUN_DIR, 0755) < 0 && errno != EEXIST) || (mkdir(RELAY_DIR, 0700) < 0 && errno != EEXIST)) {
		perror("relay: " RELAY_DIR);
		return 1;
	}
	int local = unix_listen(RELAY_SOCKET, 0666), ctl = unix_listen(RUN_DIR "/relay.ctl", 0600);
	if (local < 0 || ctl < 0 || reserve_poll_entries(0) < 0) {
		perror("relay: " RELAY_SOCKET);
		return 1;
	}
	serve(local, listen_for_inner_jobs(), ctl);
}
