/* Takes the file locks of stopped tasks, and takes their TCP sockets out of repair mode. */
#define _GNU_SOURCE
#include "tasks.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/homefs-calls.h"

#ifndef SYS_pidfd_getfd
#define SYS_pidfd_getfd 438
#endif

int dup_task_fd(pid_t pid, int fd)
{
	/* O_EXCL is PIDFD_THREAD of Linux 6.9. */
	int task = (int)syscall(SYS_pidfd_open, pid, 0);
	if (task < 0)
		task = (int)syscall(SYS_pidfd_open, pid, O_EXCL);
	int own = task < 0 ? -1 : (int)syscall(SYS_pidfd_getfd, task, fd, 0);
	int error = errno;
	close(task);
	errno = error;
	return own;
}

int directory_lock(int fd, pid_t task, int operation)
{
	struct homefs_directory_lock lock = { (uint32_t)task, (uint32_t)(operation & ~LOCK_NB) };
	if (ioctl(fd, (int)HOMEFS_LOCK_DIRECTORY, &lock) == 0)
		return 0;
	/* A job's own FUSE mount is closed to root, and O_PATH allows no call at all. */
	return errno == EACCES || errno == ENOSYS || errno == EBADF ? ENOTTY : errno;
}

#define FORMAT "{\"inside\":%d,\"fd\":%d,\"kind\":\"%s\",\"mode\":\"%s\",\"start\":%lld,\"end\":%lld"

int lock_read(const char *line, int *inside, struct lock *lock)
{
	static const char key[] = "\"mapping\":";
	const char *mapping = strstr(line, key);
	lock->mapping = mapping == NULL ? 0 : strtoull(mapping + strlen(key), NULL, 10);
	*lock->file = 0;
	int n = sscanf(line, "{\"inside\":%d,\"fd\":%d,\"kind\":\"%7[a-z]\",\"mode\":\"%7[a-z]\",\"start\":%lld,\"end\":%lld,\"file\":\"%63[0-9a-f:]", inside,
	               &lock->fd, lock->kind, lock->mode, &lock->start, &lock->end, lock->file);
	return n >= 6 && lock->fd >= 0;
}

/* Returns 0 or -errno. */
static long take(pid_t pid, const struct lock *lock)
{
	int write = strcmp(lock->mode, "write") == 0;
	if (strcmp(lock->kind, "fcntl") == 0)
		return fcntl_in_task(pid, lock->fd, write ? F_WRLCK : F_RDLCK, lock->start, lock->end);
	int fd = dup_task_fd(pid, lock->fd);
	long result = fd < 0 ? -errno : 0;
	if (strcmp(lock->kind, "flock") == 0) {
		int operation = (write ? LOCK_EX : LOCK_SH) | LOCK_NB;
		result = fd < 0 ? result : -directory_lock(fd, pid, operation);
		if (result == -ENOTTY)
			result = flock(fd, operation) < 0 ? -errno : 0;
	} else if (strcmp(lock->kind, "ofd") == 0) {
		struct flock range = { .l_type = (short)(write ? F_WRLCK : F_RDLCK), .l_whence = SEEK_SET, .l_start = lock->start };
		range.l_len = lock->end < 0 ? 0 : lock->end - lock->start + 1;
		result = fd < 0 || fcntl(fd, F_OFD_SETLK, &range) == 0 ? result : -errno;
	} else {
		result = -EOPNOTSUPP;
	}
	close(fd);
	return result;
}

int lock_print(int inside, const struct lock *lock, long result)
{
	printf(FORMAT, inside, lock->fd, lock->kind, lock->mode, lock->start, lock->end);
	if (*lock->file != 0)
		printf(",\"file\":\"%s\"", lock->file);
	if (lock->mapping != 0)
		printf(",\"mapping\":%llu", lock->mapping);
	printf(result == 0 ? "}\n" : ",\"error\":\"%s\"}\n", strerror((int)-result));
	return result != 0;
}

int each_descriptor(const char *pid, int (*visit)(const char *pid, const char *fd, int inside, int flag), int flag)
{
	char path[64];
	struct dirent *entry;
	int failed = 0, inside = pid_inside(pid);
	snprintf(path, sizeof path, "/proc/%.20s/fd", pid);
	DIR *directory = opendir(path);
	while (directory != NULL && (entry = readdir(directory)) != NULL)
		if (entry->d_name[0] != '.')
			failed |= visit(pid, entry->d_name, inside, flag);
	if (directory != NULL)
		closedir(directory);
	return failed;
}

int locks_take(char **pids, long (*before)(pid_t pid, const struct lock *lock))
{
	char line[512];
	struct lock lock = { 0 };
	int inside, failed = 0;
	while (fgets(line, sizeof line, stdin) != NULL) {
		char **pid = pids;
		if (!lock_read(line, &inside, &lock))
			return 1;
		while (*pid != NULL && pid_inside(*pid) != inside)
			pid++;
		long result = *pid == NULL ? -ESRCH : before(atoi(*pid), &lock);
		if (result == 0 && lock.mapping == 0)
			result = take(atoi(*pid), &lock);
		if (result != 0)
			failed |= lock_print(inside, &lock, result);
	}
	return failed;
}

static int unrepair(const char *pid, const char *fd, int inside, int flag)
{
	int on = 0, protocol = 0, own = dup_task_fd(atoi(pid), atoi(fd));
	socklen_t size = sizeof on, protocol_size = sizeof protocol;
	(void)inside;
	(void)flag;
	if (own < 0)
		return 0;
	int failed = 0;
	if (getsockopt(own, SOL_SOCKET, SO_PROTOCOL, &protocol, &protocol_size) == 0 && protocol == IPPROTO_TCP &&
	    getsockopt(own, IPPROTO_TCP, TCP_REPAIR, &on, &size) == 0 && on != 0) {
		int off = -1; /* no window probe, which a surviving copy of the job could answer */
		failed = setsockopt(own, IPPROTO_TCP, TCP_REPAIR, &off, sizeof off) < 0;
		printf("{\"inside\":%d,\"fd\":%s,\"unrepaired\":%s}\n", inside, fd, failed ? "false" : "true");
	}
	close(own);
	return failed;
}

int sockets_unrepair(char **pids)
{
	int failed = 0;
	for (; *pids != NULL; pids++)
		failed |= each_descriptor(*pids, unrepair, 0);
	return failed;
}
