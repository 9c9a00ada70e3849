/* Opens the volumes, gives up root and runs the server's event loop. */
#define _GNU_SOURCE
#include "server.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "changes.h"
#include "dispatch.h"
#include "locks.h"
#include "nodes.h"
#include "process.h"
#include "volumes.h"
#include "workers.h"

/* Enough for all handles, their locks and the nodes that stay open. */
enum { MAX_DESCRIPTORS = 4 * MAX_HANDLES };
enum { POLL_WIRE, POLL_LISTENER, POLL_NEWCOMER, POLL_CHANGES, POLL_WORKERS, POLL_COUNT };

static int listen_at(struct sockaddr_in6 *address)
{
	socklen_t length = sizeof *address;
	int fd = socket(AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	if (bind(fd, (struct sockaddr *)address, length) < 0 || listen(fd, 4) < 0 ||
	    getsockname(fd, (struct sockaddr *)address, &length) < 0)
		die("cannot listen on port %u: %s", ntohs(address->sin6_port), strerror(errno));
	return fd;
}

static void raise_descriptor_limit(void)
{
	struct rlimit limit = { MAX_DESCRIPTORS, MAX_DESCRIPTORS };
	if (setrlimit(RLIMIT_NOFILE, &limit) == 0 || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

void server_start(const int *roots, unsigned count)
{
	/* The calls that take no O_PATH descriptor then take its number as a path. See FD_PATH. */
	if (chdir("/proc/self/fd") < 0)
		die("cannot enter /proc/self/fd: %s", strerror(errno));
	nodes_start();
	for (unsigned volume = 0; volume < count; volume++)
		nodes_add_root(volume, roots[volume], volume_reports_changes(roots[volume]));
}

void server_run(const struct sockaddr_in6 *address, const struct account *account, char **paths)
{
	struct sockaddr_in6 bound = *address;
	struct newcomer newcomer = { .fd = -1 };
	int roots[MAX_VOLUMES], listener = listen_at(&bound);
	unsigned count = 0;
	for (; paths[count] != NULL; count++)
		roots[count] = volume_open(paths[count]);
	raise_descriptor_limit();
	become(account->uid, account->groups[0], account->groups, account->group_count);
	for (unsigned volume = 0; volume < count; volume++)
		volume_check(roots[volume], paths[volume]);
	server_start(roots, count);
	struct pollfd fds[POLL_COUNT] = {
		[POLL_LISTENER] = { listener, POLLIN, 0 },
		[POLL_CHANGES] = { nodes_inotify, POLLIN, 0 },
		[POLL_WORKERS] = { workers_start(), POLLIN, 0 },
	};
	dprintf(STDOUT_FILENO, "listening %u\n", ntohs(bound.sin6_port));
	for (;;) {
		int timeout_ms = locks_retry();
		fds[POLL_WIRE] = wire_flush();
		fds[POLL_NEWCOMER] = (struct pollfd){ newcomer.fd, POLLIN, 0 };
		if (poll(fds, POLL_COUNT, timeout_ms) < 0)
			continue;
		if (fds[POLL_CHANGES].revents != 0)
			changes_read(NULL);
		if (fds[POLL_WORKERS].revents != 0)
			workers_collect();
		if (fds[POLL_WIRE].revents & ~POLLOUT)
			wire_receive(dispatch);
		if (fds[POLL_NEWCOMER].revents != 0)
			wire_adopt(&newcomer, 1);
		if (fds[POLL_LISTENER].revents != 0)
			newcomer_open(&newcomer, accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC));
		changes_trim();
	}
}
