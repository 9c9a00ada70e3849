/* Keeps a fanotify mark on each log for as long as one of its deputies is connected. */
#define _GNU_SOURCE
#include "writers.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/fanotify.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LOGS = 2 };

struct log {
	int fd; /* -1 if this output is not watched */
	struct file_id id;
};

static struct writer {
	int socket, is_late;
	pid_t pid;
	uint64_t answered;
	struct log logs[LOGS];
} writers[MAX_WRITERS];
static int writer_count;
static uint64_t last_ticket;

static int writes_to(const struct writer *writer, struct file_id id)
{
	for (const struct log *log = writer->logs; log < writer->logs + LOGS; log++)
		if (log->fd >= 0 && log->id.device == id.device && log->id.inode == id.inode)
			return 1;
	return 0;
}

static int change_mark(int group, unsigned action, int fd)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	return fanotify_mark(group, action, FAN_OPEN_PERM, AT_FDCWD, path);
}

/* A user must not be able to delay the opens of other users' files. */
static struct log watch(int group, struct ucred deputy, int output)
{
	char path[48];
	struct stat state;
	snprintf(path, sizeof path, "/proc/%d/fd/%d", deputy.pid, output);
	int fd = open(path, O_PATH | O_CLOEXEC);
	if (fd < 0)
		return (struct log){ .fd = -1 };
	int is_own = fstat(fd, &state) == 0 && S_ISREG(state.st_mode) && state.st_uid == deputy.uid;
	if (is_own && change_mark(group, FAN_MARK_ADD, fd) == 0)
		return (struct log){ fd, { state.st_dev, state.st_ino } };
	close(fd);
	return (struct log){ .fd = -1 };
}

static void unwatch(int group, struct log log)
{
	int is_shared = 0;
	if (log.fd < 0)
		return;
	for (int i = 0; i < writer_count; i++)
		is_shared |= writes_to(&writers[i], log.id);
	if (!is_shared)
		change_mark(group, FAN_MARK_REMOVE, log.fd);
	close(log.fd);
}

static void send_ticket(const struct writer *writer)
{
	send(writer->socket, &last_ticket, sizeof last_ticket, MSG_NOSIGNAL);
}

void writers_accept(int group, int listener, int max_fd)
{
	struct ucred deputy;
	socklen_t size = sizeof deputy;
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return;
	if (writer_count == MAX_WRITERS || fd > max_fd || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &deputy, &size) < 0) {
		close(fd);
		return;
	}
	struct writer *writer = &writers[writer_count++];
	*writer = (struct writer){ .socket = fd, .pid = deputy.pid, .answered = last_ticket };
	for (int i = 0; i < LOGS; i++)
		writer->logs[i] = watch(group, deputy, STDOUT_FILENO + i);
	send_ticket(writer);
}

int writers_poll(struct pollfd *fds)
{
	for (int i = 0; i < writer_count; i++)
		fds[i] = (struct pollfd){ .fd = writers[i].socket, .events = POLLIN };
	return writer_count;
}

static void remove_writer(int group, struct writer *writer)
{
	struct writer gone = *writer;
	*writer = writers[--writer_count];
	close(gone.socket);
	for (int i = 0; i < LOGS; i++)
		unwatch(group, gone.logs[i]);
}

/* A late writer has not been sent the tickets of the opens that are held now. */
static void expect(struct writer *writer)
{
	if (writer->is_late)
		send_ticket(writer);
	writer->is_late = 0;
}

static void expect_deputy(pid_t pid)
{
	for (int i = 0; i < writer_count; i++)
		if (writers[i].pid == pid)
			expect(&writers[i]);
}

/* It goes backwards, because the last writer takes the place of a removed one. */
void writers_read(int group, const struct pollfd *fds)
{
	for (int i = writer_count - 1; i >= 0; i--) {
		struct writer *writer = &writers[i];
		uint64_t message;
		if (fds[i].revents == 0)
			continue;
		if (read(writer->socket, &message, sizeof message) != sizeof message) {
			remove_writer(group, writer);
		} else if (message >> 32 == LOG_GATE_EXPECT) {
			expect_deputy((pid_t)(uint32_t)message);
		} else {
			writer->answered = message;
			expect(writer);
		}
	}
}

uint64_t writers_ask(struct file_id log)
{
	last_ticket++;
	for (int i = 0; i < writer_count; i++)
		if (writes_to(&writers[i], log) && !writers[i].is_late)
			send_ticket(&writers[i]);
	return last_ticket;
}

int writers_have_answered(struct file_id log, uint64_t ticket, int is_overdue)
{
	for (struct writer *writer = writers; writer < writers + writer_count; writer++) {
		if (!writes_to(writer, log) || writer->answered >= ticket)
			continue;
		writer->is_late |= is_overdue;
		if (!writer->is_late)
			return 0;
	}
	return 1;
}
