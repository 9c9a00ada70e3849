/* Fetches descriptors from a job's deputy, which has queued each of them in a socket pair. */
#define _GNU_SOURCE
#include "borrow.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/records.h"
#include "../helpers/tasks.h"

/*
 * The descriptor is not taken directly, because the deputy could meanwhile have executed a set-user-ID program, or its
 * pid could have been reused. A socket pair records who created it. Peeking leaves the descriptor there for a retry.
 */
static int receive_from(int pair, const struct spec *spec)
{
	struct ucred creator;
	char byte;
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control = { 0 };
	struct msghdr message = { .msg_iov = &(struct iovec){ &byte, 1 }, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_LEN(sizeof(int)) };
	int fd;
	if (getsockopt(pair, SOL_SOCKET, SO_PEERCRED, &creator, &(socklen_t){ sizeof creator }) < 0)
		return -1;
	errno = EPERM;
	if (creator.pid != spec->pid || creator.uid != spec->uid || recvmsg(pair, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) != 1)
		return -1;
	if (control.header.cmsg_level != SOL_SOCKET || control.header.cmsg_type != SCM_RIGHTS || control.header.cmsg_len != CMSG_LEN(sizeof(int)))
		return -1;
	memcpy(&fd, CMSG_DATA(&control.header), sizeof fd);
	return fd;
}

int borrow_descriptors(struct spec *spec)
{
	for (size_t i = 0; i < spec->extra_count; i++) {
		struct extra *extra = &spec->extras[i];
		if (strncmp(extra->kind, "real:", 5) != 0)
			continue;
		int pair = dup_task_fd((pid_t)spec->pid, (int)read_number(extra->kind + 5, INT32_MAX));
		if (pair < 0 || (extra->borrowed = receive_from(pair, spec)) < 0)
			return -1;
		close(pair);
	}
	return 0;
}
