// Implements system.h.
#include "system.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

/* The child of vfork makes these calls directly, because musl's wrappers would act on the parent's threads. */
#ifdef __i386__
enum { SET_GROUPS = SYS_setgroups32, SET_GID = SYS_setgid32, SET_UID = SYS_setuid32 };
#else
enum { SET_GROUPS = SYS_setgroups, SET_GID = SYS_setgid, SET_UID = SYS_setuid };
#endif

static double milliseconds(struct timespec time)
{
	return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

int engine_stat(int directory, const char *path, int flags, double *fields)
{
	struct stat s;
	if (fstatat(directory, path, &s, flags) != 0)
		return -1;
	double values[] = { s.st_dev, s.st_ino, s.st_mode, s.st_nlink, s.st_uid, s.st_gid, s.st_rdev, s.st_size,
			    s.st_blocks, milliseconds(s.st_atim), milliseconds(s.st_mtim), milliseconds(s.st_ctim) };
	memcpy(fields, values, sizeof(values));
	return 0;
}

int engine_statfs(const char *path, double *fields)
{
	struct statfs s;
	if (statfs(path, &s) != 0)
		return -1;
	double values[] = { s.f_type, s.f_bsize, s.f_blocks, s.f_bfree, s.f_bavail, s.f_files, s.f_ffree };
	memcpy(fields, values, sizeof(values));
	return 0;
}

int engine_raw_mode(int fd, int raw)
{
	static struct termios original;
	static int is_raw;
	if (!raw == !is_raw)
		return 0;
	if (raw && tcgetattr(fd, &original) != 0)
		return -1;
	struct termios mode = original;
	if (raw) {
		cfmakeraw(&mode);
		/* As in Node.js, a newline in the output still returns the cursor. */
		mode.c_oflag = original.c_oflag;
	}
	is_raw = raw;
	return tcsetattr(fd, TCSADRAIN, &mode);
}

int engine_lookup(const char *name, uint8_t *address)
{
	struct addrinfo *found;
	int result = getaddrinfo(name, NULL, &(struct addrinfo){ .ai_family = AF_INET }, &found);
	if (result != 0)
		return result;
	memcpy(address, &((struct sockaddr_in *)found->ai_addr)->sin_addr, 4);
	freeaddrinfo(found);
	return 0;
}

int64_t engine_microseconds(int clock)
{
	struct timespec now;
	return clock_gettime(clock, &now) == 0 ? now.tv_sec * 1000000LL + now.tv_nsec / 1000 : -1;
}

static int signal_fd;

static void report_signal(int signal)
{
	int saved = errno;
	write(signal_fd, &(uint8_t){ signal }, 1);
	errno = saved;
}

int engine_catch(int signal, int fd)
{
	if (fd >= 0)
		signal_fd = fd;
	struct sigaction action = { .sa_handler = fd < 0 ? SIG_DFL : report_signal, .sa_flags = SA_RESTART };
	return sigaction(signal, &action, NULL);
}

/** Returns only if the program cannot be executed. */
static void become(const char *file, char **argv, char **envp, const char *cwd, struct spawn_options *options)
{
	int32_t count = options->fd_count, *fds = options->fds;
	/* Copy the descriptors out of the way first, because one may have the number that another is to get. */
	for (int i = 0; i < count; i++)
		if (fds[i] >= 0 && (fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, count)) < 0)
			return;
	for (int i = 0; i < count; i++)
		if (fds[i] >= 0 && dup2(fds[i], i) < 0)
			return;
	if ((options->new_session && setsid() < 0) || (cwd != NULL && chdir(cwd) != 0))
		return;
	if (options->uid != -1 || options->gid != -1)
		syscall(SET_GROUPS, 0, NULL);
	if (options->gid != -1 && syscall(SET_GID, options->gid) != 0)
		return;
	if (options->uid != -1 && syscall(SET_UID, options->uid) != 0)
		return;
	for (int number = 1; number < 32; number++)
		signal(number, SIG_DFL);
	sigset_t none;
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execve(file, argv, envp);
}

/* vfork does not copy the page tables, and lets the child return its errno through the shared memory. */
int engine_spawn(const char *file, char **argv, char **envp, const char *cwd, struct spawn_options *options)
{
	volatile int failure = 0;
	sigset_t all, before;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	pid_t pid = vfork();
	if (pid == 0) {
		become(file, argv, envp, cwd, options);
		failure = errno;
		_exit(127);
	}
	if (pid < 0)
		failure = errno;
	else if (failure != 0)
		waitpid(pid, NULL, 0);
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (failure == 0)
		return pid;
	errno = failure;
	return -1;
}
