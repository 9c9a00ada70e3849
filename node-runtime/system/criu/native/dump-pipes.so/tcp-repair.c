/*
 * Keeps a job's TCP sockets in repair mode only while CRIU reads them, and again from its exit on. CRIU alone would
 * leave them so for the rest of the dump. If it were killed then, the tasks would run at once, and every read from a
 * connection would fail with EPERM. The job's network is locked, so the sockets cannot change in between.
 */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "injection.h"
#include "native/raw-call.h"

enum { ON = 1, OFF_WITHOUT_PROBE = -1 };
/* CRIU creates this image when it has read all of a socket (criu/sk-tcp.c). */
static const char STREAM_IMAGE[] = "tcp-stream-";

/* The socket that is in repair mode, and its SO_REUSEADDR, which that mode overwrites. */
static struct {
	int fd, reuses_address;
} current = { -1, 0 };

/* CRIU's descriptors of the sockets that it has read. It closes them only if the dump fails. */
static struct {
	int *fds;
	size_t count;
	long owner;
} done;

static int set_option(int fd, int level, int name, int value)
{
	return (int)syscall(SYS_setsockopt, fd, level, name, &value, sizeof value);
}

static void end_repair(void)
{
	current.fd = -1;
	injection_set_own(0);
}

static void suspend_repair(void)
{
	int *fds = realloc(done.fds, (done.count + 1) * sizeof *fds);
	if (fds == NULL)
		return;
	done.fds = fds;
	done.fds[done.count++] = current.fd;
	done.owner = call(SYS_getpid, 0, 0, 0, 0);
	set_option(current.fd, IPPROTO_TCP, TCP_REPAIR, OFF_WITHOUT_PROBE);
	set_option(current.fd, SOL_SOCKET, SO_REUSEADDR, current.reuses_address);
	end_repair();
}

/* The tasks are stopped by now. A socket in repair mode ends without a packet when its copy of the job is killed. */
__attribute__((destructor)) static void resume_repair(void)
{
	for (size_t i = 0; done.owner == call(SYS_getpid, 0, 0, 0, 0) && i < done.count; i++)
		set_option(done.fds[i], IPPROTO_TCP, TCP_REPAIR, ON);
}

int setsockopt(int fd, int level, int name, const void *value, socklen_t length)
{
	int is_repair = level == IPPROTO_TCP && name == TCP_REPAIR && length == sizeof(int);
	int begins = is_repair && *(const int *)value == ON;
	if (begins) {
		socklen_t size = sizeof current.reuses_address;
		getsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &current.reuses_address, &size);
		current.fd = fd;
		injection_set_own(1);
	}
	int result = (int)syscall(SYS_setsockopt, fd, level, name, value, length);
	int error = errno;
	/* CRIU ends the repair of one socket only if it gives up the dump, and then it ends that of all. */
	if (is_repair && !begins)
		done.count = 0;
	if (is_repair && fd == current.fd && (begins ? result < 0 : result == 0))
		end_repair();
	errno = error;
	return result;
}

/* The mode is garbage unless a file is created, and the kernel then ignores it. */
int openat64(int directory, const char *path, int flags, int mode)
{
	if (current.fd >= 0 && strncmp(path, STREAM_IMAGE, strlen(STREAM_IMAGE)) == 0)
		suspend_repair();
	return (int)or_errno(call(SYS_openat, directory, (long)path, flags, mode));
}
