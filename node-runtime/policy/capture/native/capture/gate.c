/*
 * Keeps other processes from a locked file until this program exits. No system call passes a lock to another owner, so
 * the original releases it and the copy takes it while nobody else can act.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/fanotify.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/tracing/thread-group.h"
#include "process.h"

/* The capture fails after this time, so that nobody waits for ever if the agent hangs. */
enum { MAX_CLOSED_MS = 20000 };

/* The files at home, and the same files on homefs, through which other jobs on this member could reach them. */
static int at_home = -1, on_homefs = -1;
static pid_t file_server;

/* The file server opens a file to lock it, and the agent must stay responsive. All others wait for our exit. */
static void *admit_helpers(void *unused)
{
	struct fanotify_event_metadata event;
	sigset_t all;
	(void)unused;
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, NULL);
	long long deadline = monotonic_ms() + MAX_CLOSED_MS;
	while (time_until(deadline) > 0) {
		if (poll(&(struct pollfd){ at_home, POLLIN, 0 }, 1, (int)time_until(deadline)) <= 0 ||
		    read(at_home, &event, sizeof event) != sizeof event)
			continue;
		struct fanotify_response allow = { event.fd, FAN_ALLOW };
		if ((event.pid == file_server || event.pid == getppid()) && write(at_home, &allow, sizeof allow) > 0)
			close(event.fd);
	}
	fail("passing on its locks", ETIMEDOUT);
}

/* A thread can be created only while our children would be in our own pid namespace. */
static void open_gates(void)
{
	pthread_t thread;
	int own = proc_open(getpid(), "ns/pid", O_RDONLY);
	at_home = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC, O_RDONLY | O_CLOEXEC);
	on_homefs = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC, O_RDONLY | O_CLOEXEC);
	if (at_home < 0 || on_homefs < 0 || setns(own, CLONE_NEWPID) < 0)
		fail("fanotify", errno);
	close(own);
	must(-pthread_create(&thread, NULL, admit_helpers, NULL), "pthread_create");
}

static void mark(int gate, pid_t pid, const char *link)
{
	char path[80];
	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, link);
	if (fanotify_mark(gate, FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD, path) < 0)
		fail("fanotify_mark", errno);
}

void gate_close(struct process *process, int fd, pid_t server, const char *link)
{
	char descriptor[16];
	snprintf(descriptor, sizeof descriptor, "fd/%d", fd);
	if (at_home < 0) {
		file_server = server;
		open_gates();
	}
	mark(at_home, process->pid, link);
	if (server != 0)
		mark(on_homefs, process->copies[0].tid, descriptor);
}

void gate_pause(pid_t pid, uint64_t start)
{
	struct thread_group group = { .pid = pid, .skips_uninterruptible = 1 };
	if (read_stat(pid, STAT_START_TIME) != start)
		return;
	group_stop_all(&group);
	group_continue_calls(&group, 0);
}
