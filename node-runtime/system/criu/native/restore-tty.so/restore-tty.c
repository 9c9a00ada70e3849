/*
 * Preloaded into CRIU for the restore of a job with a terminal. A task inherits its controlling terminal when it is
 * forked, unless it leads its session. CRIU assigns the terminal only to the leader, and only after all tasks are
 * forked (criu/tty.c). A shell below pid 1 could then no longer set the foreground group, and ^C would reach only the
 * shell.
 * This library makes pid 1 acquire the terminal earlier, when CRIU opens its transport socket there: all mounts exist
 * by then, and no task has been forked. The terminal is opened at that point, and handed to CRIU when it asks for it
 * later.
 * It works with any C library, from which it needs only errno, the environment and a few system calls.
 */
#define _GNU_SOURCE
#include <asm/ioctls.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/empty-archive.h"
#include "native/hold.h"
#include "native/lock-filter.h"
#include "native/raw-call.h"

/* Above all descriptors of pid 1 and of CRIU. */
enum { FD_HIGH = 500 };

/* A job's own terminal is the first one of its devpts. */
#define PTMX "/dev/ptmx"
enum { NUMBER = 0 };

char *getenv(const char *name);

/* Both ends of the terminal, until CRIU opens them. */
static int master = -1, slave = -1;

static int is_pid_1(void)
{
	return call(SYS_getpid, 0, 0, 0, 0) == 1;
}

/*
 * The restored pid 1 calls this first, and all tasks inherit its filter. CRIU itself must have none, or it could not
 * suspend those of the job.
 */
pid_t getpid(void)
{
	static int is_done;
	if (is_pid_1() && !is_done) {
		is_done = 1;
		if (call(SYS_fcntl, FD_LOCK_FILTER, F_GETFD, 0, 0) == 0 && lock_filter_install(FD_LOCK_FILTER) < 0)
			call(SYS_exit_group, 1, 0, 0, 0);
	}
	return (pid_t)call(SYS_getpid, 0, 0, 0, 0);
}

static void close_fd(int *fd)
{
	if (*fd >= 0)
		call(SYS_close, *fd, 0, 0, 0);
	*fd = -1;
}

static int move_to_high_fd(long fd)
{
	int copy = (int)call(SYS_fcntl, fd, F_DUPFD_CLOEXEC, FD_HIGH, 0), low = (int)fd;
	close_fd(&low);
	return copy;
}

/* On failure, CRIU continues as it would without this library. */
static void acquire_terminal(const char *terminal)
{
	int number = -1, unlocked = 0;
	/* Outside the job's root, this would open a terminal of the host. */
	if (call(SYS_access, (long)SHIM_INSIDE, F_OK, 0, 0) != 0)
		return;
	master = move_to_high_fd(call(SYS_openat, AT_FDCWD, (long)PTMX, O_RDWR | O_NOCTTY | O_CLOEXEC, 0));
	call(SYS_ioctl, master, TIOCGPTN, (long)&number, 0);
	call(SYS_ioctl, master, TIOCSPTLCK, (long)&unlocked, 0);
	slave = number != NUMBER ? -1 : move_to_high_fd(call(SYS_openat, AT_FDCWD, (long)terminal, O_RDWR | O_NOCTTY | O_CLOEXEC, 0));
	if (slave < 0 || call(SYS_ioctl, slave, TIOCSCTTY, 0, 0) < 0) {
		close_fd(&slave);
		close_fd(&master);
	}
}

int socket(int domain, int type, int protocol)
{
	static int done;
	const char *terminal = getenv("PLUMPOS_TERMINAL");
	if (!is_pid_1()) {
		close_fd(&master);
		close_fd(&slave);
	} else if (domain == AF_UNIX && terminal != NULL && !done) {
		acquire_terminal(terminal);
		done = slave >= 0;
	}
	return (int)or_errno(call(SYS_socket, domain, type, protocol, 0));
}

static int ends_with(const char *text, const char *end)
{
	size_t length = 0, rest = 0;
	while (text[length] != 0)
		length++;
	while (end[rest] != 0)
		rest++;
	while (rest > 0 && length > 0 && text[length - 1] == end[rest - 1])
		length--, rest--;
	return rest == 0;
}

/* Our C library's headers may redefine this name, but CRIU's library calls it openat64. */
#undef openat64
int openat64(int directory, const char *path, int flags, ...)
{
	va_list rest;
	va_start(rest, flags);
	long mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(rest, int) : 0;
	va_end(rest);
	if (master < 0 || !is_pid_1() || !ends_with(path, "/ptmx"))
		return (int)or_errno(call(SYS_openat, directory, (long)path, flags | O_LARGEFILE, mode));
	int opened = master;
	master = -1;
	call(SYS_fcntl, opened, F_SETFL, flags, 0);
	return opened;
}

/* Once CRIU has made the terminal the controlling one, it no longer hangs up when we close our end. */
int ioctl(int fd, unsigned long request, ...)
{
	va_list rest;
	va_start(rest, request);
	long result = call(SYS_ioctl, fd, (long)request, (long)va_arg(rest, void *), 0);
	va_end(rest);
	if (request == TIOCSCTTY && is_pid_1())
		close_fd(&slave);
	return (int)or_errno(result);
}

static int holds_empty_archive(int fd)
{
	unsigned char bytes[sizeof EMPTY_ARCHIVE + 1];
	if (call(SYS_pread64, fd, (long)bytes, sizeof bytes, 0) != sizeof EMPTY_ARCHIVE)
		return 0;
	for (size_t i = 0; i < sizeof EMPTY_ARCHIVE; i++)
		if (bytes[i] != EMPTY_ARCHIVE[i])
			return 0;
	return 1;
}

/* CRIU gives tar the image of a tmpfs as its standard input (criu/filesystems.c). */
int execvp(const char *file, char *const argv[])
{
	if (is_tar(file, argv, "--extract") && holds_empty_archive(0))
		call(SYS_exit_group, 0, 0, 0, 0);
	return execvpe(file, argv, environ);
}
