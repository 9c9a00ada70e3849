/*
 * Preloaded into CRIU for a dump. A task writes its own memory into pipes that CRIU passes to it (criu/pie/parasite.c).
 * If CRIU is killed at that moment, the pipe has no reader, so the task gets SIGPIPE and dies when it resumes
 * (pipe(7)). This library passes the pipe opened for reading and writing instead, which makes the task itself a reader
 * for as long as it holds the pipe.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "../common/raw-call.h"

#define OWN_FDS "/proc/self/fd/"
enum { MAX_DIGITS = 10 };

/* Returns the descriptor that a message carries, or NULL if it carries none or several. */
static int *carried_fd(const struct msghdr *message)
{
	struct cmsghdr *control = CMSG_FIRSTHDR(message);
	if (control == NULL || control->cmsg_level != SOL_SOCKET || control->cmsg_type != SCM_RIGHTS)
		return NULL;
	return control->cmsg_len == CMSG_LEN(sizeof(int)) ? (int *)CMSG_DATA(control) : NULL;
}

static int writes_to_pipe(int fd)
{
	struct stat file;
	if (call(SYS_fstat, fd, (long)&file, 0, 0) < 0 || !S_ISFIFO(file.st_mode))
		return 0;
	return (call(SYS_fcntl, fd, F_GETFL, 0, 0) & O_ACCMODE) == O_WRONLY;
}

/* Opens the same pipe again for reading and writing. The result is negative on failure. */
static int reopen_read_write(int fd)
{
	char path[sizeof OWN_FDS + MAX_DIGITS] = OWN_FDS;
	char *end = path + sizeof OWN_FDS;
	for (int rest = fd / 10; rest > 0; rest /= 10)
		end++;
	for (; end >= path + sizeof OWN_FDS; fd /= 10)
		*--end = (char)('0' + fd % 10);
	return (int)call(SYS_openat, AT_FDCWD, (long)path, O_RDWR | O_CLOEXEC, 0);
}

/* If the pipe cannot be reopened, the message is sent unchanged. */
ssize_t sendmsg(int socket, const struct msghdr *message, int flags)
{
	int *fd = carried_fd(message);
	int both = fd != NULL && writes_to_pipe(*fd) ? reopen_read_write(*fd) : -1;
	if (both < 0)
		return or_errno(call(SYS_sendmsg, socket, (long)message, flags, 0));
	int given = *fd;
	*fd = both;
	long sent = call(SYS_sendmsg, socket, (long)message, flags, 0);
	*fd = given;
	call(SYS_close, both, 0, 0, 0);
	return or_errno(sent);
}
