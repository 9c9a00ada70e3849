/* The local socket of a server or client. Each connection carries one message and its answer. */
#define _GNU_SOURCE
#include "control.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "native/clock.h"
#include "process.h"

enum { TIMEOUT_S = 20 };

union descriptor_space {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(sizeof(int))];
};

static int listener = -1;
static control_handler *handler;

static struct sockaddr_un address_of(const char *name)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "homefs %s", name);
	return address;
}

int control_send(int socket, const void *bytes, size_t length, int fd)
{
	union descriptor_space space = { 0 };
	struct msghdr message = { .msg_iov = &(struct iovec){ (void *)bytes, length }, .msg_iovlen = 1 };
	if (fd >= 0) {
		message.msg_control = &space;
		message.msg_controllen = sizeof space;
		space.header.cmsg_len = CMSG_LEN(sizeof fd);
		space.header.cmsg_level = SOL_SOCKET;
		space.header.cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(&space.header), &fd, sizeof fd);
	}
	int error = sendmsg(socket, &message, MSG_NOSIGNAL) < 0 ? errno : 0;
	if (fd >= 0)
		close(fd);
	return error;
}

int control_receive(int socket, void *bytes, size_t length, int *fd)
{
	union descriptor_space space = { 0 };
	struct msghdr message = { .msg_iov = &(struct iovec){ bytes, length }, .msg_iovlen = 1 };
	message.msg_control = &space;
	message.msg_controllen = CMSG_LEN(sizeof *fd);
	setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = TIMEOUT_S }, sizeof(struct timeval));
	ssize_t count = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
	*fd = -1;
	if (count >= 0 && space.header.cmsg_type == SCM_RIGHTS && space.header.cmsg_len == CMSG_LEN(sizeof *fd))
		memcpy(fd, CMSG_DATA(&space.header), sizeof *fd);
	return count == (ssize_t)length;
}

int control_listen(const char *name, control_handler *handle)
{
	struct sockaddr_un address = address_of(name);
	handler = handle;
	listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (bind(listener, (struct sockaddr *)&address, sizeof address) < 0 || listen(listener, SOMAXCONN) < 0)
		die("cannot open the control socket %s: %s", name, strerror(errno));
	return listener;
}

void control_serve(void)
{
	struct control_message message;
	struct ucred peer;
	int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC), fd = -1, error = EPERM;
	if (connection < 0)
		return;
	if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }) == 0 &&
	    (peer.uid == 0 || peer.uid == getuid()) && control_receive(connection, &message, sizeof message, &fd) &&
	    (peer.uid == 0 || message.type == CONTROL_BORROW)) {
		message.path[sizeof message.path - 1] = 0;
		error = handler(&message, &fd);
	}
	control_send(connection, &error, sizeof error, fd);
	close(connection);
}

/* Two servers may ask each other at the same time, so a caller goes on answering. */
static int await_answer(int connection, int *fd)
{
	struct pollfd fds[] = { { connection, POLLIN, 0 }, { listener, POLLIN, 0 } };
	int error;
	for (long long deadline = monotonic_ms() + 1000LL * TIMEOUT_S; fds[0].revents == 0;) {
		if (poll(fds, 2, (int)time_until(deadline)) == 0)
			return ETIMEDOUT;
		if (fds[1].revents != 0)
			control_serve();
	}
	return control_receive(connection, &error, sizeof error, fd) ? error : ECONNRESET;
}

int control_call(const char *name, const struct control_message *message, int *fd)
{
	struct sockaddr_un address = address_of(name);
	int connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int error = connect(connection, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0;
	int send_error = control_send(connection, message, sizeof *message, *fd);
	*fd = -1;
	if (error == 0)
		error = send_error != 0 ? send_error : await_answer(connection, fd);
	close(connection);
	return error;
}
