/* Handles the locks of a job's tasks while they are stopped for a migration, and TCP sockets left in repair mode. */
#ifndef SHIM_TASKS_H
#define SHIM_TASKS_H

#include <sys/types.h>

#include "native/pid-inside.h"

/* One lock at home. */
struct lock {
	int fd;
	char kind[8]; /* fcntl, flock, ofd */
	char mode[8]; /* read, write */
	long long start, end; /* inclusive; an end of -1 is the end of the file */
	char file[64]; /* its ticket */
	unsigned long long mapping; /* the address of a mapping that holds it in place of `fd`, or 0 */
};

/* Parses a line of `shim settle`. Returns 1, or 0 if it is invalid. `inside` is the pid in the job's namespace. */
int lock_read(const char *line, int *inside, struct lock *lock);

/*
 * Takes the locks listed on stdin for these tasks, and prints those that it could not get. `before`
 * precedes each lock and returns 0 or -errno. It takes the lock of a mapping itself.
 */
int locks_take(char **pids, long (*before)(pid_t pid, const struct lock *lock));

/* Prints a line of `shim settle`, with the error unless `result` is 0. Returns whether it has one. */
int lock_print(int inside, const struct lock *lock, long result);

/* Calls `visit` for each descriptor of a task. Returns 1 if any call did. */
int each_descriptor(const char *pid, int (*visit)(const char *pid, const char *fd, int inside, int flag), int flag);

/* Ends the repair mode of every TCP socket. */
int sockets_unrepair(char **pids);

/* Duplicates a descriptor of another task. Returns -1 with errno. */
int dup_task_fd(pid_t pid, int fd);

/* Makes a task's flock(2) at home, and never waits. Returns 0 or an errno: ENOTTY unless homefs has the directory. */
int directory_lock(int fd, pid_t task, int operation);

/* Makes the stopped task call fcntl(fd, F_SETLK, …), because such a lock belongs to its caller. Returns 0 or -errno. */
long fcntl_in_task(pid_t pid, int fd, int type, long long start, long long end);

#endif
