/* Notes the socket into which CRIU splices pages. It must be a unix socket whose reader copies them. */
#define _GNU_SOURCE
#include "sent-pages.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "native/raw-call.h"

enum { MIN_POLL_NS = 20000, MAX_POLL_NS = 500000 };

static int page_socket = -1;

static int unread_bytes(int fd)
{
	int bytes = 0;
	return call(SYS_ioctl, fd, TIOCOUTQ, (long)&bytes, 0) < 0 ? 0 : bytes;
}

ssize_t splice(int from, off_t *from_offset, int to, off_t *to_offset, size_t length, unsigned flags)
{
	long result = syscall(SYS_splice, from, from_offset, to, to_offset, length, flags);
	if (result > 0 && to != page_socket && unread_bytes(to) > 0)
		page_socket = to;
	return result;
}

void await_sent_pages(void)
{
	for (struct timespec pause = { 0, MIN_POLL_NS }; page_socket >= 0 && unread_bytes(page_socket) > 0;) {
		call(SYS_nanosleep, (long)&pause, 0, 0, 0);
		if (pause.tv_nsec < MAX_POLL_NS)
			pause.tv_nsec *= 2;
	}
	page_socket = -1;
}
