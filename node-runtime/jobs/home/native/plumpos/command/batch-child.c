/* Supervises one command of a batch that runs inside a job. */
#define _GNU_SOURCE
#include "batch-child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../deputy/batch-report.h"
#include "native/io.h"

/* The entries for the outputs have the numbers of their descriptors. */
enum { POLL_SIGNALS, POLL_COUNT = STDERR_FILENO + 1 };

static struct pollfd fds[POLL_COUNT];

/* Returns the number of bytes copied. At the end or after an error it closes the pipe, and returns 0. */
static ssize_t copy_piece(int output)
{
	static char piece[65536];
	ssize_t n = read_some(fds[output].fd, piece, sizeof piece);
	if (n > 0 && write_all(output, piece, (size_t)n) == 0)
		return n;
	if (n > 0)
		batch_report("unwritten", errno);
	close(fds[output].fd);
	fds[output].fd = -1;
	return 0;
}

static void copy_ready(int timeout_ms)
{
	struct signalfd_siginfo info;
	if (poll(fds, POLL_COUNT, timeout_ms) <= 0)
		return;
	if (fds[POLL_SIGNALS].revents != 0)
		read_some(fds[POLL_SIGNALS].fd, &info, sizeof info);
	for (int output = STDOUT_FILENO; output <= STDERR_FILENO; output++)
		if (fds[output].revents != 0)
			copy_piece(output);
}

/* Background processes may write for ever, so only what is in the pipes now belongs to the command's output. */
static void copy_rest(void)
{
	for (int output = STDOUT_FILENO; output <= STDERR_FILENO; output++) {
		int left = 0;
		ioctl(fds[output].fd, FIONREAD, &left);
		for (ssize_t n = 1; left > 0 && n > 0; left -= (int)n)
			n = copy_piece(output);
	}
	copy_ready(0);
}

static int has_writers(void)
{
	return fds[STDOUT_FILENO].fd >= 0 || fds[STDERR_FILENO].fd >= 0;
}

/* Without a reader, a background process would die of SIGPIPE. */
static void leave_reader(void)
{
	if (!has_writers() || fork() != 0)
		return;
	batch_report_close();
	while (has_writers())
		copy_ready(-1);
	_exit(0);
}

/* The batch signals the whole process group, and only the child must act on that. */
static int block_signals(void)
{
	uint64_t all = UINT64_MAX;
	syscall(SYS_rt_sigprocmask, SIG_SETMASK, &all, NULL, sizeof all);
	return (int)syscall(SYS_signalfd4, -1, &all, sizeof all, SFD_CLOEXEC);
}

int batch_child_fork(int *wait_status)
{
	int out[2], err[2];
	pid_t parent = getpid();
	if (pipe2(out, O_CLOEXEC) < 0 || pipe2(err, O_CLOEXEC) < 0)
		return -1;
	void (*on_child)(int) = signal(SIGCHLD, SIG_DFL); /* an ignored SIGCHLD would discard the status */
	pid_t child = fork();
	if (child < 0)
		return -1;
	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (getppid() != parent || dup2(out[1], STDOUT_FILENO) < 0 || dup2(err[1], STDERR_FILENO) < 0)
			_exit(125);
		signal(SIGCHLD, on_child);
		return 0;
	}
	fds[POLL_SIGNALS] = (struct pollfd){ .fd = block_signals(), .events = POLLIN };
	fds[STDOUT_FILENO] = (struct pollfd){ .fd = out[0], .events = POLLIN };
	fds[STDERR_FILENO] = (struct pollfd){ .fd = err[0], .events = POLLIN };
	close(out[1]);
	close(err[1]);
	batch_report("started", 1);
	while (waitpid(child, wait_status, WNOHANG) == 0)
		copy_ready(-1);
	copy_rest();
	leave_reader();
	return 1;
}
