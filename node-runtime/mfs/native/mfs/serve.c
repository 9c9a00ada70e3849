/* Drops all privileges, and then executes the requests of one connection in order. */
#define _GNU_SOURCE
#include "serve.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"
#include "attributes.h"
#include "operations.h"
#include "protocol.h"
#include "shares.h"

/* The agent keeps the other end of FD_GRANT open for as long as the caller may have these rights. */
enum { FD_GRANT = 0, FD_PEER = 3 };
/* A peer that stops in the middle of a message must not keep this process for ever. */
enum { STALL_S = 30 };
enum { MAX_GROUPS = 1024 };

static char input[MAX_REQUEST + 1];
static struct {
	struct response head;
	char data[MAX_DATA];
} output;

static int become(long long uid, long long gid, char *list)
{
	static gid_t groups[MAX_GROUPS];
	size_t count = 0;
	for (char *next; list != NULL && *list != 0 && count < MAX_GROUPS; list = next) {
		next = cut_at(list, ',');
		long long group = read_number(list, UINT_MAX - 1);
		if (group > 0)
			groups[count++] = (gid_t)group;
	}
	errno = EINVAL;
	if (uid <= 0 || gid <= 0)
		return -1;
	/* Do not inherit the agent's protection from the OOM killer. */
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (score >= 0 && (write_all(score, "0", 1) < 0 || close(score) < 0))
		return -1;
	if (setgroups(count, groups) < 0 || setgid((gid_t)gid) < 0 || setuid((uid_t)uid) < 0)
		return -1;
	return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -1 : prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
}

static int receive(void *bytes, size_t length)
{
	return length == 0 || recv(FD_PEER, bytes, length, MSG_WAITALL) == (ssize_t)length ? 0 : -1;
}

/* `result` is the length of the data, or a negative errno. */
static int respond(int result)
{
	output.head = (struct response){ result < 0 ? 0 : (uint32_t)result, result < 0 ? -result : 0 };
	size_t length = sizeof output.head + output.head.length;
	return send(FD_PEER, &output, length, 0) == (ssize_t)length ? 0 : -1;
}

static int is_revoked(int timeout_ms)
{
	struct pollfd fds[] = { { FD_GRANT, POLLIN, 0 }, { FD_PEER, POLLIN, 0 } };
	return poll(fds, 2, timeout_ms) < 0 || fds[0].revents != 0;
}

/* Closing a socket with unread data would reset the connection, and the peer could lose the last responses. */
static int ask_to_reconnect(void)
{
	alarm(STALL_S);
	if (write_all(FD_PEER, &(struct response){ 0, MFS_RECONNECT }, sizeof(struct response)) == 0)
		while (recv(FD_PEER, input, sizeof input, 0) > 0)
			;
	return 0;
}

static int serve_requests(void)
{
	struct request request;
	for (int result = 0; respond(result) == 0;) {
		if (is_revoked(-1))
			return ask_to_reconnect();
		if (receive(&request, sizeof request) < 0 || request.length > MAX_REQUEST ||
		    receive(input, request.length) < 0)
			break;
		if (is_revoked(0))
			return ask_to_reconnect();
		input[request.length] = 0;
		size_t path_size = strlen(input) + 1;
		if (path_size > request.length || path_size > PATH_MAX)
			break;
		struct task task = { &request, input, input + path_size, request.length - path_size, output.data };
		result = execute(&task);
	}
	return 0;
}

int serve(char **args)
{
	struct timeval stall = { .tv_sec = STALL_S };
	long long shown_uid = read_number(args[3], UINT_MAX - 1), shown_gid = read_number(args[4], UINT_MAX - 1);
	if (become(read_number(args[0], UINT_MAX - 1), read_number(args[1], UINT_MAX - 1), args[2]) < 0) {
		fprintf(stderr, "mfs: cannot become user %s: %s\n", args[0], strerror(errno));
		return 1;
	}
	attributes_init((uint32_t)shown_uid, (uint32_t)shown_gid, strcmp(args[5], "local") == 0, args[6]);
	shares_init(args + SERVE_SETTINGS);
	/* The caller's kernel has applied her umask. */
	umask(0);
	watch_peer(FD_PEER);
	fcntl(FD_PEER, F_SETFL, 0);
	setsockopt(FD_PEER, SOL_SOCKET, SO_RCVTIMEO, &stall, sizeof stall);
	setsockopt(FD_PEER, SOL_SOCKET, SO_SNDTIMEO, &stall, sizeof stall);
	return serve_requests();
}
