/* Gives up root and runs the server's event loop. */
#define _GNU_SOURCE
#include "server.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "../control.h"
#include "../originals.h"
#include "../process.h"
#include "../stand-ins.h"
#include "blocks/block-replies.h"
#include "cache/barrier.h"
#include "cache/changes.h"
#include "cache/installed.h"
#include "cache/lifetimes.h"
#include "cache/nodes.h"
#include "cache/other-writers.h"
#include "cache/recalls.h"
#include "cache/rest.h"
#include "cache/watches.h"
#include "confined/confinement.h"
#include "covered.h"
#include "dispatch.h"
#include "fence.h"
#include "job-records.h"
#include "loans.h"
#include "locks.h"
#include "native/clock.h"
#include "native/undo/undo-file.h"
#include "traffic.h"
#include "unreached/claims.h"
#include "unreached/probes.h"
#include "volumes.h"
#include "workers.h"
#include "writes.h"

/* Enough for all handles, their locks and the nodes that stay open. */
enum { MAX_DESCRIPTORS = 4 * MAX_HANDLES };
enum {
	POLL_WIRE,
	POLL_LISTENER,
	POLL_NEWCOMER,
	POLL_CHANGES,
	POLL_WRITERS,
	POLL_WORKERS,
	POLL_CONTROL,
	POLL_MOUNTS,
	POLL_PROBES,
	POLL_ORIGINALS,
	POLL_STAND_INS,
	POLL_COUNT,
};

static int listen_from(struct sockaddr_in6 address)
{
	int fd = socket(AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int port = listen_on_free_port(fd, address, ntohs(address.sin6_port), LAST_FILE_PORT);
	if (port < 0)
		die("cannot listen on a port from %u: %s", ntohs(address.sin6_port), strerror(errno));
	server_port = (unsigned)port;
	return fd;
}

/* Another member may still be trying the port, which an earlier server had. */
static void accept_host(int listener, const struct in6_addr *host, struct newcomer *newcomer)
{
	struct sockaddr_in6 peer;
	int fd = accept4(listener, (struct sockaddr *)&peer, &(socklen_t){ sizeof peer }, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd >= 0 && memcmp(&peer.sin6_addr, host, sizeof *host) != 0) {
		wire_refuse(fd);
		close(fd);
	} else {
		newcomer_open(newcomer, fd);
	}
}

static int add_volume(const struct control_message *message, int root)
{
	int error = volume_add(message->volume, root, message->mount_id, message->path);
	if (error == 0)
		nodes_add_root(message->volume, root);
	return error;
}

static int restrict_jobs(int words)
{
	int error = fence_restrict(words);

	return error == 0 && writes_copy_for_lost_job() ? EBUSY : error;
}

static int rest(void)
{
	int error = rest_begin();

	if (error == 0) {
		job_records_forget_all();
		originals_forget_all();
	}
	return error;
}

static int obey(const struct control_message *message, int *fd)
{
	int given = *fd;
	*fd = -1;
	if (message->type == CONTROL_ADD_VOLUME)
		return add_volume(message, given);
	if (message->type == CONTROL_DECLARE || message->type == CONTROL_RESTRICT) {
		int error = message->type == CONTROL_DECLARE ? installed_declare(given) : restrict_jobs(given);
		close(given);
		return error;
	}
	close(given);
	if (message->type == CONTROL_REST)
		return rest();
	if (message->type == CONTROL_LIST_WAITS)
		return (*fd = locks_list_waits()) < 0 ? errno : 0;
	if (message->type == CONTROL_WAKE) {
		rest_end();
		return 0;
	}
	return (*fd = loans_lend(message->secret)) < 0 ? errno : 0;
}

void server_raise_limit(void)
{
	raise_descriptor_limit(MAX_DESCRIPTORS);
}

void server_start(int caches)
{
	/* The calls that take no O_PATH descriptor then take its number as a path. See FD_PATH. */
	if (chdir("/proc/self/fd") < 0)
		die("cannot enter /proc/self/fd: %s", strerror(errno));
	nodes_start(caches);
}

/* Returns the milliseconds until the next call, or -1. */
static int run_due_work(void)
{
	long timeout_ms = earlier(locks_retry(), earlier(probes_collect(), claims_check_if_due()));
	timeout_ms = earlier(timeout_ms, earlier(originals_check_if_due(), stand_ins_check_if_due()));
	timeout_ms = earlier(timeout_ms, undo_files_run_due());
	if (is_resting)
		return (int)timeout_ms;
	barrier_update_mounts();
	return (int)earlier(timeout_ms, changes_check_open_files());
}

void server_run(const struct sockaddr_in6 *address, const struct in6_addr *host, const struct account *account)
{
	struct newcomer newcomer = { .fd = -1 };
	int listener = listen_from(*address);
	server_raise_limit();
	watches_open(server_port);
	become(account, OOM_PROTECTED);
	confinement_start();
	server_start(1);
	struct pollfd fds[POLL_COUNT] = {
		[POLL_LISTENER] = { listener, POLLIN, 0 },
		[POLL_WRITERS] = { other_writers_fd, POLLIN, 0 },
		[POLL_WORKERS] = { workers_start(), POLLIN, 0 },
		[POLL_CONTROL] = { control_listen(FD_PATH((int)server_port), obey), POLLIN, 0 },
		[POLL_ORIGINALS] = { originals_start(), POLLIN, 0 },
		[POLL_STAND_INS] = { stand_ins_start(), POLLIN, 0 },
	};
	announce(server_port);
	block_replies_wake();
	for (;;) {
		int timeout_ms = run_due_work();
		fds[POLL_WIRE] = wire_flush();
		traffic_update(fds[POLL_WIRE].fd);
		/* The host may have restarted, and its next client needs a new server. */
		if (is_resting && fds[POLL_WIRE].fd < 0)
			die("the idle host is gone");
		fds[POLL_CHANGES] = (struct pollfd){ watches_fd, POLLIN, 0 };
		fds[POLL_NEWCOMER] = (struct pollfd){ newcomer.fd, POLLIN, 0 };
		fds[POLL_MOUNTS] = (struct pollfd){ is_resting ? -1 : covered_table_fd, POLLPRI, 0 };
		fds[POLL_PROBES] = (struct pollfd){ probes_fd, POLLIN, 0 };
		if (poll(fds, POLL_COUNT, timeout_ms) < 0)
			continue;
		if (fds[POLL_MOUNTS].revents != 0) {
			covered_reload();
			barrier_update_mounts();
		}
		if (fds[POLL_ORIGINALS].revents != 0)
			originals_collect();
		if (fds[POLL_STAND_INS].revents != 0)
			stand_ins_collect();
		if (fds[POLL_CHANGES].revents != 0)
			changes_read(NULL);
		if (fds[POLL_WRITERS].revents != 0)
			changes_read_other_writers();
		if (fds[POLL_WORKERS].revents != 0)
			workers_collect();
		if (fds[POLL_WIRE].revents & ~POLLOUT)
			wire_receive(dispatch);
		if (fds[POLL_CONTROL].revents != 0)
			control_serve();
		if (fds[POLL_NEWCOMER].revents != 0 && wire_adopt(&newcomer, 1) < 0)
			die("the host's client has ended");
		if (fds[POLL_LISTENER].revents != 0)
			accept_host(listener, host, &newcomer);
		recalls_trim(is_resting);
	}
}
