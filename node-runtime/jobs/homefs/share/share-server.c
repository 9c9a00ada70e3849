/* Gives up root, and runs the event loop for one caller of this member's shared directories. */
#define _GNU_SOURCE
#include "share-server.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "../server/cache/lifetimes.h"
#include "../server/locks.h"
#include "../server/server.h"
#include "../server/workers.h"
#include "share-dispatch.h"
#include "share-nodes.h"
#include "share-view.h"
#include "shares.h"

/* The agent keeps the other end of FD_GRANT open for as long as the caller may have these rights. */
enum { FD_GRANT = 0, FD_PEER = 3 };
enum { POLL_WIRE, POLL_GRANT, POLL_WORKERS, POLL_COUNT };
enum { FAREWELL_S = 30 };

static int is_revoked;

/* Closing a socket with unread data would reset it, and the peer could lose replies. So the peer closes first. */
static void check_grant(void)
{
	if (is_revoked || poll(&(struct pollfd){ FD_GRANT, POLLIN, 0 }, 1, 0) == 0)
		return;
	is_revoked = 1;
	alarm(FAREWELL_S);
	reply(&(struct ticket){ 0 }, NULL, -SHARE_RECONNECT, NULL);
}

static void receive(const struct frame *frame, const void *payload)
{
	check_grant();
	if (!is_revoked)
		share_dispatch(frame, payload);
}

void share_server_run(char **args)
{
	static struct account account;
	account = account_of(args[0]);
	server_raise_limit();
	become(&account, "0");
	server_start(0);
	view_start(number_of(args[1], UINT_MAX - 1), number_of(args[2], UINT_MAX - 1), strcmp(args[3], "local") == 0,
	           args[4]);
	shares_init(args + SHARE_SETTINGS);
	nodes_add_root(0, open("/", O_PATH | O_CLOEXEC));
	wire_use_once(FD_PEER);
	reply(&(struct ticket){ 0 }, NULL, 0, NULL);
	struct pollfd fds[POLL_COUNT] = { [POLL_WORKERS] = { workers_start(), POLLIN, 0 } };
	for (;;) {
		int lock_ms = locks_retry(), release_ms = share_nodes_release();
		if ((fds[POLL_WIRE] = wire_flush()).fd < 0)
			return;
		/* The server reads no further requests until the peer has received the queued replies. */
		fds[POLL_WIRE].events = fds[POLL_WIRE].events & POLLOUT ? POLLOUT : POLLIN;
		fds[POLL_GRANT] = (struct pollfd){ is_revoked ? -1 : FD_GRANT, POLLIN, 0 };
		if (poll(fds, POLL_COUNT, lock_ms < 0 ? release_ms : lock_ms) < 0)
			continue;
		if (fds[POLL_GRANT].revents != 0)
			check_grant();
		if (fds[POLL_WORKERS].revents != 0)
			workers_collect();
		if (fds[POLL_WIRE].revents & ~POLLOUT)
			wire_receive(receive);
	}
}
