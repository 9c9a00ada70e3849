/* One thread makes all attempts, so that an interrupted call cannot act after a later one. */
#define _GNU_SOURCE
#include "directory-locks.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "containers.h"
#include "helpers/tasks.h"
#include "native/clock.h"
#include "native/io.h"
#include "native/lock-filter.h"

enum { FD_LISTENER = 3, MAX_WAITERS = 4096, MAX_DELAY_MS = 50, RESTART_MS = 50, URGENT = -20 };

static pid_t process_of(pid_t task)
{
	char path[32], text[512] = "";
	snprintf(path, sizeof path, "/proc/%d/status", (int)task);
	int status = open(path, O_RDONLY | O_CLOEXEC);
	const char *field = read_some(status, text, sizeof text - 1) < 0 ? NULL : strstr(text, "\nTgid:");
	close(status);
	return field == NULL ? -1 : (pid_t)strtol(field + strlen("\nTgid:"), NULL, 10);
}

/*
 * The last attempt, if a signal has interrupted its call meanwhile. The restarted call gets its result at once, or a
 * timer that is faster than the link would interrupt every attempt.
 */
static struct {
	int fd, operation, error;
	long long until;
} lost = { .fd = -1 };

static void forget_lost(void)
{
	close(lost.fd);
	lost.fd = -1;
}

/* The job has not made a directory of root's, such as /dev/shm, so the lock is meant to exclude other jobs. */
static int lock_at_home(int fd, const struct seccomp_notif *call)
{
	struct stat state;
	int operation = (int)call->data.args[1];
	if (lost.fd >= 0 && lost.operation == operation &&
	    syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, fd, lost.fd) == 0)
		return lost.error;
	int error = directory_lock(fd, (pid_t)call->pid, operation);
	return error == ENOTTY && !(fcntl(fd, F_GETFL) & O_PATH) && fstat(fd, &state) == 0 && state.st_uid == 0 ? ENOLCK
	                                                                                                        : error;
}

/* Returns 0 or an errno. `fd` gets a duplicate of the task's descriptor if that is a directory. */
static int attempt(const struct seccomp_notif *call, int *fd)
{
	char path[64];
	int number = (int)call->data.args[0];
	snprintf(path, sizeof path, "/proc/%u/fd/%d", call->pid, number);
	/* Unlike stat(2), this asks no file system. */
	int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return errno == ENOTDIR || errno == ENOENT ? ENOTTY : ENOLCK;
	close(directory);
	if ((*fd = dup_task_fd((pid_t)call->pid, number)) < 0)
		*fd = dup_task_fd(process_of((pid_t)call->pid), number);
	if (*fd < 0 || ioctl(FD_LISTENER, (int)SECCOMP_IOCTL_NOTIF_ID_VALID, &call->id) < 0)
		return ENOLCK;
	int error = lock_at_home(*fd, call);
	forget_lost();
	return error;
}

/* Returns 0 if the call has to wait. */
static int answer(const struct seccomp_notif *call, int may_wait)
{
	if (call->data.nr == CLONE_64 || call->data.nr == UNSHARE_64) {
		containers_answer(FD_LISTENER, call);
		return 1;
	}
	int fd = -1, error = attempt(call, &fd), blocks = error == EAGAIN && !(call->data.args[1] & LOCK_NB);
	struct seccomp_notif_resp response = { .id = call->id, .error = blocks ? -ENOLCK : -error };
	if (error == ENOTTY)
		response = (struct seccomp_notif_resp){ .id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE };
	/* The task may close its descriptor as soon as it has the answer, and that must release the lock. */
	if (!blocks && ioctl(FD_LISTENER, (int)SECCOMP_IOCTL_NOTIF_ID_VALID, &call->id) < 0 && error != ENOLCK &&
	    lost.fd < 0) {
		lost.fd = fd;
		lost.operation = (int)call->data.args[1];
		lost.error = error;
		lost.until = monotonic_ms() + RESTART_MS;
		return 1;
	}
	close(fd);
	if (blocks && may_wait)
		return 0;
	ioctl(FD_LISTENER, (int)SECCOMP_IOCTL_NOTIF_SEND, &response);
	return 1;
}

/* The waiters take turns, one at a time, so that a new call waits for at most one round trip. */
static void supervise(void)
{
	static struct seccomp_notif waiters[MAX_WAITERS + 1];
	struct pollfd listener = { FD_LISTENER, POLLIN, 0 };
	size_t count = 0, turn = 0;
	long long retry_at = 0, delay_ms = 0;
	for (;;) {
		long timeout_ms =
			earlier(count == 0 ? -1 : time_until(retry_at), lost.fd < 0 ? -1 : time_until(lost.until));
		if (poll(&listener, 1, (int)timeout_ms) > 0 && (listener.revents & POLLHUP))
			return;
		if (time_until(lost.until) == 0)
			forget_lost();
		struct seccomp_notif *call = memset(&waiters[count], 0, sizeof *call);
		if ((listener.revents & POLLIN) && ioctl(FD_LISTENER, (int)SECCOMP_IOCTL_NOTIF_RECV, call) == 0 &&
		    !answer(call, count < MAX_WAITERS)) {
			count++;
			delay_ms = 0;
		}
		if (count == 0 || time_until(retry_at) > 0)
			continue;
		turn = (turn + 1) % count;
		if (answer(&waiters[turn], 1))
			waiters[turn] = waiters[--count];
		delay_ms += delay_ms < MAX_DELAY_MS;
		retry_at = monotonic_ms() + delay_ms / (count == 0 ? 1 : count < 4 ? (long)count : 4);
	}
}

/* Without it each flock fails, so the OOM killer must spare it. A high priority makes interrupted calls rarer. */
static void run_supervisor(int socket)
{
	struct listener_message message = { .fd = -1 };
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	write_all(score, "-1000", strlen("-1000"));
	setpriority(PRIO_PROCESS, 0, URGENT);
	prctl(PR_SET_NAME, "directory-locks");
	if (setsid() < 0 || dup2(socket, 0) < 0 || syscall(SYS_close_range, 1, ~0U, 0) < 0 ||
	    recvmsg(0, listener_message_of(&message), 0) < 1 || dup2(message.fd, FD_LISTENER) < 0)
		return;
	syscall(SYS_close_range, 0, FD_LISTENER - 1, 0);
	supervise();
}

/* It is a grandchild, so that neither CRIU nor the runner takes it for a job. */
int directory_locks_start(void)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	pid_t child = fork();
	if (child == 0) {
		if (fork() == 0)
			run_supervisor(ends[1]);
		_exit(0);
	}
	close(ends[1]);
	if (child > 0)
		waitpid(child, NULL, 0);
	return ends[0];
}
