/* What the server and the client have in common as processes. */
#define _GNU_SOURCE
#include "process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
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
#include "native/records.h"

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

unsigned number_of(const char *text, long long max)
{
	long long number = text == NULL ? -1 : read_number(text, max);
	if (number < 0)
		die("'%s' is not a number up to %lld", text == NULL ? "" : text, max);
	return (unsigned)number;
}

struct account account_of(char *text)
{
	struct account account = { .groups = allocate((strlen(text) / 2 + 1) * sizeof(gid_t)) };
	char *gid = cut_at(text, ','), *next = gid == NULL ? NULL : cut_at(gid, ',');
	account.uid = number_of(text, UINT_MAX - 1);
	account.gid = number_of(gid, UINT_MAX - 1);
	for (char *group; (group = next) != NULL;) {
		next = cut_at(group, ',');
		account.groups[account.group_count++] = number_of(group, UINT_MAX - 1);
	}
	return account;
}

void become(const struct account *account, const char *oom_score)
{
	uid_t uid = account->uid;
	/* A container may forbid this. The process then merely has the usual protection. */
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	write_all(score, oom_score, strlen(oom_score));
	close(score);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	if (uid == 0)
		die("root's files are not served");
	if (setgroups(account->group_count, account->groups) < 0 || setgid(account->gid) < 0 || setuid(uid) < 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0) < 0)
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

unsigned read_setting(const char *path)
{
	char text[32] = "";
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	read_some(fd, text, sizeof text - 1);
	close(fd);
	return (unsigned)strtoul(text, NULL, 10);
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
