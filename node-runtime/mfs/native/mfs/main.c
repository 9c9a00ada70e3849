/*
 * mfs: both ends of /mfs (docs/mfs.md). Only the agent calls it.
 * - mfs mount DIRECTORY: mounts the FUSE file system and serves it until it is unmounted.
 * - mfs serve SETTINGS…: serves the connection on descriptor 3 as one user, until standard input ends.
 */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "kernel.h"
#include "protocol.h"
#include "serve.h"

void watch_peer(int fd)
{
	int on = 1, probe_s = 2, timeout_ms = 8000;
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof probe_s);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

int main(int argc, char **argv)
{
	struct rlimit files;
	signal(SIGPIPE, SIG_IGN);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
	if (argc == 3 && strcmp(argv[1], "mount") == 0)
		return kernel_serve(argv[2]);
	if (argc >= 2 + SERVE_SETTINGS && strcmp(argv[1], "serve") == 0)
		return serve(argv + 2);
	fprintf(stderr, "usage: mfs mount DIRECTORY\n"
	                "       mfs serve UID GID GROUPS SHOWN_UID SHOWN_GID local|foreign MEMBER "
	                "[ro|rw PATH SOURCE]...\n");
	return 2;
}
