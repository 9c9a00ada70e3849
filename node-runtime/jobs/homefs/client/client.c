/* Runs the client's event loop. While home is silent, calls wait and nothing fails. */
#define _GNU_SOURCE
#include "client.h"

#include <errno.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../control.h"
#include "../originals.h"
#include "../process.h"
#include "../stand-ins.h"
#include "../wire.h"
#include "baseline-budget.h"
#include "blocks/block-reads.h"
#include "blocks/block-store.h"
#include "forward.h"
#include "invalidation-queues.h"
#include "kernel.h"
#include "native/clock.h"
#include "native/share-calls.h"
#include "own-calls.h"
#include "settling.h"

enum { RETRY_MS = 200, CONNECT_TIMEOUT_MS = 5000, SET_IO_FLUSHER = 57, MAX_DESCRIPTORS = 16384 };
enum { POLL_WIRE, POLL_NEWCOMER, POLL_CONTROL, POLL_BLOCKS, POLL_ORIGINALS, POLL_STAND_INS, POLL_DEVICES };

static struct newcomer newcomer = { .fd = -1 };
static int has_greeted;
static long long attempted_at = -CONNECT_TIMEOUT_MS;

static struct pollfd fds[POLL_DEVICES + MAX_VOLUMES];

static void set_device(unsigned volume, int fd)
{
	devices[volume] = fd;
	fds[POLL_DEVICES + volume] = (struct pollfd){ fd, POLLIN, 0 };
}

static int add_device(const struct control_message *message, int *fd)
{
	if (message->type != CONTROL_ADD_VOLUME)
		return EINVAL;
	while (device_count <= message->volume)
		set_device(device_count++, -1);
	set_device(message->volume, *fd);
	*fd = -1;
	return 0;
}

/* Home has fenced this host. The end of the client fails all calls, so that the tasks can exit. */
static void end_without_server(void)
{
	die("home no longer serves its files to this host");
}

static void abandon_attempt(void)
{
	if (errno == ECONNREFUSED)
		end_without_server();
	newcomer_open(&newcomer, -1);
}

/* Begins a connection if one is due, and returns the milliseconds until the next attempt. */
static int reconnect(const struct sockaddr_in6 *server)
{
	if (time_until(attempted_at + (newcomer.fd < 0 ? RETRY_MS : CONNECT_TIMEOUT_MS)) > 0)
		return RETRY_MS;
	attempted_at = monotonic_ms();
	has_greeted = 0;
	newcomer_open(&newcomer, socket(AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (connect(newcomer.fd, (const struct sockaddr *)server, sizeof *server) < 0 && errno != EINPROGRESS)
		abandon_attempt();
	return RETRY_MS;
}

static void advance_newcomer(void)
{
	if (has_greeted && wire_adopt(&newcomer, 0) < 0)
		end_without_server();
	if (!has_greeted++ && wire_greet(newcomer.fd) < 0)
		abandon_attempt();
}

/* Returns -1 if the volume was unmounted. */
static int read_request(unsigned volume, uid_t uid)
{
	static uint64_t buffer[MAX_PAYLOAD / sizeof(uint64_t)];
	struct fuse_in_header *head = (void *)buffer;
	if (read(devices[volume], buffer, sizeof buffer) < 0)
		return errno == ENODEV ? -1 : 0;
	/* Root sets up and dumps the jobs, and the kernel's own requests also have its id. */
	if (head->uid == uid || head->uid == 0 || own_calls_include(head))
		forward_request(volume, head);
	else
		kernel_reply(volume, head->unique, EACCES, NULL, 0);
	return 0;
}

static int has_requests(void)
{
	for (unsigned volume = 0; volume < device_count; volume++)
		if (fds[POLL_DEVICES + volume].revents != 0)
			return 1;
	return 0;
}

void client_run(const struct sockaddr_in6 *server, uid_t uid, const char *directory)
{
	fds[POLL_CONTROL] = (struct pollfd){ control_listen(directory, add_device), POLLIN, 0 };
	/* Under memory pressure the kernel must not make this process wait for the writes that only it can complete. */
	prctl(SET_IO_FLUSHER, 1, 0, 0, 0);
	if (chdir(directory) < 0 || chmod(".", 0711) < 0)
		die("cannot enter %s: %s", directory, strerror(errno));
	raise_descriptor_limit(MAX_DESCRIPTORS);
	become(&(struct account){ .uid = NOBODY, .gid = NOBODY }, OOM_PROTECTED);
	fds[POLL_BLOCKS] = (struct pollfd){ block_reads_start(), POLLIN, 0 };
	fds[POLL_ORIGINALS] = (struct pollfd){ originals_start(), POLLIN, 0 };
	fds[POLL_STAND_INS] = (struct pollfd){ stand_ins_start(), POLLIN, 0 };
	queues_start();
	announce(0);
	for (;;) {
		long timeout_ms = forward_send_postponed();
		timeout_ms = earlier(timeout_ms, earlier(originals_check_if_due(), stand_ins_check_if_due()));
		fds[POLL_WIRE] = wire_flush();
		timeout_ms = earlier(timeout_ms, earlier(baseline_budget_enforce(), store_mark_old()));
		timeout_ms = earlier(timeout_ms, earlier(queues_retry(), settling_timeout()));
		timeout_ms = earlier(timeout_ms, fds[POLL_WIRE].fd < 0 ? reconnect(server) : -1);
		fds[POLL_NEWCOMER] = (struct pollfd){ newcomer.fd, has_greeted ? POLLIN : POLLOUT, 0 };
		unsigned count = forward_has_room() ? device_count : 0;
		if (poll(fds, POLL_DEVICES + count, (int)timeout_ms) < 0)
			continue;
		if (fds[POLL_ORIGINALS].revents != 0)
			originals_collect();
		if (fds[POLL_STAND_INS].revents != 0)
			stand_ins_collect();
		if (count == device_count && !has_requests())
			settling_advance();
		if (fds[POLL_WIRE].revents & ~POLLOUT)
			wire_receive(forward_receive);
		if (fds[POLL_BLOCKS].revents != 0)
			forward_collect_blocks();
		if (fds[POLL_NEWCOMER].revents != 0)
			advance_newcomer();
		for (unsigned volume = 0; volume < count && !forward_is_paused(); volume++)
			if (fds[POLL_DEVICES + volume].revents != 0 && read_request(volume, uid) < 0)
				fds[POLL_DEVICES + volume].fd = -1;
		if (fds[POLL_CONTROL].revents != 0)
			control_serve();
	}
}
