/* The kernel applies ns_last_pid to the namespace of the process that writes it, whichever /proc it was opened in. */
#define _GNU_SOURCE
#include "pid-counter.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io.h"

enum { MAX_USED_UP = 1 << 11, STACK_BYTES = 16 * 1024 };

int pid_counter_open(void)
{
	return open("/proc/sys/kernel/ns_last_pid", O_WRONLY | O_CLOEXEC);
}

int pid_counter_set(int counter, pid_t next)
{
	for (pid_t modulus = MAX_PID; modulus > 0; modulus /= 2) {
		char text[16];
		int length = snprintf(text, sizeof text, "%d", (next - 1) % modulus);
		if (pwrite(counter, text, (size_t)length, 0) == length)
			return 0;
		if (errno != EINVAL)
			break;
	}
	return -1;
}

static int exit_at_once(void *unused)
{
	(void)unused;
	return 0;
}

void pid_counter_advance(pid_t next)
{
	static _Alignas(16) char stack[STACK_BYTES];
	const int flags = CLONE_VM | CLONE_VFORK | CLONE_FS | CLONE_FILES | SIGCHLD;
	for (int left = next % MAX_USED_UP; left > 0; left--) {
		pid_t child = clone(exit_at_once, stack + sizeof stack, flags, NULL);
		if (child < 0 || waitpid(child, NULL, 0) < 0)
			return;
	}
}

/* Runs in a child inside the namespace. Its own id is the one that the counter had ready. */
static _Noreturn void exchange_inside(pid_t next, int answer)
{
	pid_t own = getpid();
	int counter = pid_counter_open();
	pid_t result = counter < 0 || pid_counter_set(counter, next == 0 ? own : next) < 0 ? -errno : own;
	_exit(write_all(answer, &result, sizeof result) < 0);
}

pid_t pid_counter_exchange(pid_t next)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -1;
	pid_t child = fork();
	if (child == 0)
		exchange_inside(next, ends[1]);
	pid_t result = child < 0 ? -errno : -ESRCH;
	close(ends[1]);
	if (child > 0 && waitpid(child, NULL, 0) == child)
		read_some(ends[0], &result, sizeof result);
	close(ends[0]);
	if (result > 0)
		return result;
	errno = -result;
	return -1;
}
