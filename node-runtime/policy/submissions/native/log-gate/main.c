/*
 * log-gate UID GID COMMAND...: executes the command, which is that user's supervisor, and leaves a child that serves
 * her deputies until the command ends. A deputy writes its Slurm job's log, so the log lags behind the job. When a job
 * opens such a log, the gate holds the open until the deputies of that log have caught up.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/fanotify.h>
#include <sys/fsuid.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/log-gate-calls.h"
#include "native/unix.h"
#include "opens.h"
#include "writers.h"

enum { POLL_SUPERVISOR, POLL_LISTENER, POLL_OPENS, POLL_WRITERS };

static struct pollfd fds[POLL_WRITERS + MAX_WRITERS];

/* Returns the number below which a descriptor may be kept. The kernel refuses an open if none is left for its event. */
static int raise_descriptor_limit(void)
{
	enum { SPARE = 8 };
	struct rlimit files = { 0, 0 };
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	return setrlimit(RLIMIT_NOFILE, &files) < 0 ? 0 : (int)files.rlim_max - SPARE;
}

static _Noreturn void serve(uid_t uid, gid_t gid)
{
	int group = fds[POLL_OPENS].fd, max_fd = raise_descriptor_limit();
	/* These are the supervisor's lock and its pipe to the agent. */
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		close(fd);
	/* NFS may lock root out of the logs. The other ids stay, so that the user cannot stop this process. */
	setfsgid(gid);
	setfsuid(uid);
	while (fds[POLL_SUPERVISOR].revents == 0) {
		int timeout = opens_release(group), count = writers_poll(fds + POLL_WRITERS);
		poll(fds, POLL_WRITERS + (nfds_t)count, timeout);
		writers_read(group, fds + POLL_WRITERS);
		if (fds[POLL_LISTENER].revents != 0)
			writers_accept(group, fds[POLL_LISTENER].fd, max_fd);
		if (fds[POLL_OPENS].revents != 0)
			opens_take(group, max_fd);
	}
	_exit(0);
}

/* On a kernel without fanotify's permission events, the supervisor runs without a gate. */
static void start_gate(uid_t uid, gid_t gid)
{
	char path[sizeof LOG_GATE_SOCKET + 16];
	snprintf(path, sizeof path, LOG_GATE_SOCKET, uid);
	fds[POLL_SUPERVISOR].fd = (int)syscall(SYS_pidfd_open, getpid(), 0);
	fds[POLL_LISTENER].fd = unix_listen(path, 0600);
	fds[POLL_OPENS].fd = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY | O_LARGEFILE);
	for (int i = 0; i < POLL_WRITERS; i++) {
		if (fds[i].fd < 0)
			return;
		fds[i].events = POLLIN;
	}
	if (chown(path, uid, gid) == 0 && fork() == 0)
		serve(uid, gid);
}

int main(int argc, char **argv)
{
	if (argc < 4) {
		fprintf(stderr, "usage: log-gate UID GID COMMAND...\n");
		return 2;
	}
	start_gate((uid_t)strtoul(argv[1], NULL, 10), (gid_t)strtoul(argv[2], NULL, 10));
	execvp(argv[3], argv + 3);
	perror(argv[3]);
	return 127;
}
