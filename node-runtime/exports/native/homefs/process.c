/* What the server and the client have in common as processes. */
#define _GNU_SOURCE
#include "process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <unistd.h>

#include "native/io.h"

void die(const char *format, ...)
{
	char text[512];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof text, format, args); // NOLINT(clang-analyzer-valist.Uninitialized): a false alarm
	va_end(args);
	dprintf(STDERR_FILENO, "homefs: %s\n", text);
	_exit(1);
}

void *allocate(size_t bytes)
{
	void *memory = calloc(1, bytes);
	if (memory == NULL)
		die("cannot allocate %zu bytes", bytes);
	return memory;
}

void become(uid_t uid, gid_t gid, const gid_t *groups, size_t count)
{
	/* A container may forbid this. The process then merely has the usual protection. */
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	write_all(score, "-1000", 5);
	close(score);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	if (uid == 0)
		die("root's files are not served");
	if (setgroups(count, groups) < 0 || setgid(gid) < 0 || setuid(uid) < 0 || prctl(PR_SET_DUMPABLE, 0) < 0)
		die("cannot become the user %u: %s", (unsigned)uid, strerror(errno));
}

void announce(unsigned port)
{
	char byte;
	setsid();
	dprintf(STDOUT_FILENO, "ready %d %u\n", getpid(), port);
	if (read_some(STDOUT_FILENO, &byte, 1) != 1)
		die("the agent has not recorded this process");
}

uint64_t random_id(void)
{
	uint64_t id;
	if (getrandom(&id, sizeof id, 0) != sizeof id)
		die("cannot get random bytes: %s", strerror(errno));
	return id | 1;
}

void start_thread(void *(*run)(void *))
{
	pthread_t thread;
	int error = pthread_create(&thread, NULL, run, NULL);
	if (error != 0)
		die("cannot start a thread: %s", strerror(error));
}
