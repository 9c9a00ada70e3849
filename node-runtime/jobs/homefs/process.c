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
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

enum { LISTEN_BACKLOG = 64 };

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

/* A container may forbid this. The process then merely has the usual protection. */
static void set_oom_score(const char *oom_score)
{
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	write_all(score, oom_score, strlen(oom_score));
	close(score);
}

int start_helper(const char *command, const char *argument)
{
	int ends[2];
	pid_t child = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0 ? -1 : fork();
	if (child < 0)
		die("cannot start a process: %s", strerror(errno));
	if (child == 0) {
		setsid();
		set_oom_score(OOM_PROTECTED);
		dup2(ends[1], STDIN_FILENO);
		close(STDOUT_FILENO);
		close(STDERR_FILENO);
		execve("/proc/self/exe", (char *[]){ "homefs", (char *)command, (char *)argument, NULL }, environ);
		_exit(1);
	}
	close(ends[1]);
	return ends[0];
}

void raise_descriptor_limit(unsigned wanted)
{
	struct rlimit limit = { wanted, wanted };
	if (setrlimit(RLIMIT_NOFILE, &limit) == 0 || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

void become(const struct account *account, const char *oom_score)
{
	uid_t uid = account->uid;
	set_oom_score(oom_score);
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
	char text[32];
	return (unsigned)strtoul(read_text(path, text, sizeof text), NULL, 10);
}

void fill_randomly(void *bytes, size_t length)
{
	if (getrandom(bytes, length, 0) != (ssize_t)length)
		die("cannot get random bytes: %s", strerror(errno));
}

int are_equal_secrets(const void *one, const void *other, size_t length)
{
	int difference = 0;
	for (size_t i = 0; i < length; i++)
		difference |= ((const uint8_t *)one)[i] ^ ((const uint8_t *)other)[i];
	return difference == 0;
}

int listen_on_free_port(int fd, struct sockaddr_in6 address, int first, int last)
{
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	for (int port = first; port <= last; port++) {
		address.sin6_port = htons((uint16_t)port);
		if (bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, LISTEN_BACKLOG) == 0)
			return port;
		if (errno != EADDRINUSE)
			break;
	}
	return -1;
}

void *map_shared_file(const char *path, size_t bytes, size_t allocated, int *fd)
{
	*fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*fd < 0 || posix_fallocate(*fd, 0, (off_t)allocated) != 0)
		return NULL;
	void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, *fd, 0);
	return memory == MAP_FAILED ? NULL : memory;
}

uint64_t random_id(void)
{
	uint64_t id;
	fill_randomly(&id, sizeof id);
	return id | 1;
}

void start_thread(void *(*run)(void *), void *argument)
{
	pthread_t thread;
	int error = pthread_create(&thread, NULL, run, argument);
	if (error != 0)
		die("cannot start a thread: %s", strerror(error));
}

unsigned mount_id_of(int fd)
{
	char path[64], text[512];
	snprintf(path, sizeof path, "/proc/self/fdinfo/%d", fd);
	const char *field = strstr(read_text(path, text, sizeof text), "mnt_id:");
	return field == NULL ? 0 : (unsigned)strtoul(field + strlen("mnt_id:"), NULL, 10);
}
