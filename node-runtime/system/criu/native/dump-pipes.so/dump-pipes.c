/*
 * Preloaded into CRIU for a dump. A task writes its own memory into pipes that CRIU passes to it (criu/pie/parasite.c).
 * If CRIU is killed at that moment, the pipe has no reader, so the task gets SIGPIPE and dies when it resumes
 * (pipe(7)). This library passes the pipe opened for reading and writing instead, which makes the task itself a reader
 * for as long as it holds the pipe.
 * It also archives an empty tmpfs without running tar.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "connections.h"
#include "native/empty-archive.h"
#include "native/hold.h"
#include "native/raw-call.h"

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
	skip_empty_connection_table(message);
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

/* A directory that belongs to root has the mode of its mount options, so an empty archive loses nothing of it. */
static int is_empty_and_roots(int directory)
{
	enum { TWO_ENTRIES = 48 }; /* the size of the records for `.` and `..` */
	char entries[512] __attribute__((aligned(8)));
	struct stat state;
	long fd = call(SYS_openat, directory, (long)".", O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
	if (fd < 0 || call(SYS_fstat, fd, (long)&state, 0, 0) < 0 || state.st_uid != 0)
		return 0;
	return call(SYS_getdents64, fd, (long)entries, sizeof entries, 0) == TWO_ENTRIES &&
	       call(SYS_getdents64, fd, (long)entries, sizeof entries, 0) == 0;
}

/* CRIU gives tar the tmpfs as its standard input and the image as its standard output (criu/filesystems.c). */
int execvp(const char *file, char *const argv[])
{
	if (is_tar(file, argv, "--create") && is_empty_and_roots(0))
		call(SYS_exit_group, call(SYS_write, 1, (long)EMPTY_ARCHIVE, sizeof EMPTY_ARCHIVE, 0) != sizeof EMPTY_ARCHIVE, 0, 0, 0);
	return execvpe(file, argv, environ);
}
