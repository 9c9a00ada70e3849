/* Lists and takes over the locks that stopped tasks hold in homefs. */
#define _GNU_SOURCE
#include "home-locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "helpers/tasks.h"
#include "native/homefs-calls.h"

enum { MAX_HOLDERS = 4096 };

/* The secrets of the holders that were printed. */
static uint64_t listed[MAX_HOLDERS];
static unsigned listed_count;
static uint32_t job_id;
static char **job_pids;
static enum lock_listing listing;

/* A position in /proc/PID/maps. */
struct mappings {
	FILE *lines;
	pid_t pid;
	unsigned long long start, end, inode;
	char permissions[5];
};

static struct mappings mappings_of(pid_t pid)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/%d/maps", (int)pid);
	return (struct mappings){ .lines = fopen(path, "re"), .pid = pid };
}

/* Returns 0 after the last one, and has closed the list then. */
static int next_mapping(struct mappings *at)
{
	if (at->lines == NULL)
		return 0;
	if (fscanf(at->lines, "%llx-%llx %4s %*x %*s %llu%*[^\n]", &at->start, &at->end, at->permissions, &at->inode) ==
	    4)
		return 1;
	fclose(at->lines);
	return 0;
}

static int open_mapped_file(const struct mappings *at)
{
	char path[80];
	snprintf(path, sizeof path, "/proc/%d/map_files/%llx-%llx", (int)at->pid, at->start, at->end);
	return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

static int is_regular(int fd)
{
	struct stat state;
	return fd >= 0 && fstat(fd, &state) == 0 && S_ISREG(state.st_mode);
}

static int is_listed(uint64_t secret, unsigned count)
{
	while (count > 0 && listed[count - 1] != secret)
		count--;
	return count > 0;
}

static void print_lock(int inside, struct lock lock, const struct homefs_lock *from)
{
	static const char *const kinds[] = {
		[HOMEFS_PROCESS] = "fcntl", [HOMEFS_OPEN_FILE] = "ofd", [HOMEFS_FLOCK] = "flock"
	};
	lock.start = (long long)from->start;
	lock.end = from->end == INT64_MAX ? -1 : (long long)from->end;
	snprintf(lock.kind, sizeof lock.kind, "%s", kinds[from->owner % (HOMEFS_FLOCK + 1)]);
	snprintf(lock.mode, sizeof lock.mode, "%s", from->type == F_WRLCK ? "write" : "read");
	snprintf(lock.file, sizeof lock.file, "%x:%llx:%x", from->ticket.port, (unsigned long long)from->ticket.secret,
	         from->ticket.covers_mappings);
	lock_print(inside, &lock, 0);
}

static int number_in(const char *text)
{
	return (int)strtol(text, NULL, 10);
}

static int is_mapped(int fd)
{
	struct stat state;
	int is_found = 0;
	if (fstat(fd, &state) < 0 || !S_ISREG(state.st_mode))
		return 0;
	for (char **pid = job_pids; *pid != NULL; pid++)
		for (struct mappings at = mappings_of(number_in(*pid)); next_mapping(&at);)
			is_found |= at.inode == state.st_ino;
	return is_found;
}

/* Prints each holder once, with the first descriptor or mapping in `place` that can hold its locks again. */
static void list_file(int fd, pid_t task, int inside, struct lock place)
{
	unsigned earlier = listed_count;
	for (uint32_t index = 0; listed_count < MAX_HOLDERS; index++) {
		struct homefs_lock lock = { .index = index, .job = place.mapping == 0 ? 0 : job_id };
		if (ioctl(fd, (int)HOMEFS_LIST_LOCK, &lock) < 0)
			break;
		/* The lock of a process would have ended with its descriptor. */
		if (place.mapping != 0 && lock.owner == HOMEFS_PROCESS)
			lock.owner = HOMEFS_OPEN_FILE;
		if ((lock.owner == HOMEFS_PROCESS && lock.pid != (uint32_t)task) ||
		    is_listed(lock.ticket.secret, earlier))
			continue;
		if (place.mapping != 0 && lock.needs_descriptor) {
			if (listing == LIST_STUCK_MAPPINGS)
				printf("%d %llu\n", (int)task, place.mapping);
			return;
		}
		/* After a restore, the lock would end with its descriptor, although a mapping may be meant to keep it.
		 */
		if (listing == LIST_LOCKS && place.mapping == 0 && lock.owner != HOMEFS_PROCESS &&
		    !lock.ticket.covers_mappings && is_mapped(fd))
			return;
		if (!is_listed(lock.ticket.secret, listed_count))
			listed[listed_count++] = lock.ticket.secret;
		if (listing == LIST_LOCKS)
			print_lock(inside, place, &lock);
	}
}

static int list_descriptor(const char *pid, const char *number, int inside, int unused)
{
	struct flock probe = { .l_type = F_RDLCK, .l_start = HOMEFS_OPEN_FILE_PROBE, .l_len = 1 };
	int fd = dup_task_fd(number_in(pid), number_in(number));
	struct stat state;
	if (fstat(fd, &state) == 0 &&
	    (S_ISDIR(state.st_mode) || (S_ISREG(state.st_mode) && fcntl(fd, F_OFD_GETLK, &probe) == 0)))
		list_file(fd, number_in(pid), inside, (struct lock){ .fd = number_in(number) });
	close(fd);
	return unused;
}

static int is_same_file(const char *pid, const char *number, int fd)
{
	char link[64];
	struct stat state, wanted;
	snprintf(link, sizeof link, "/proc/%.20s/fd/%.20s", pid, number);
	return stat(link, &state) == 0 && fstat(fd, &wanted) == 0 && state.st_ino == wanted.st_ino &&
	       state.st_dev == wanted.st_dev;
}

static int list_descriptor_of(const char *pid, const char *number, int inside, int mapped)
{
	return is_same_file(pid, number, mapped) ? list_descriptor(pid, number, inside, 0) : 0;
}

static int needs_descriptor(int mapped)
{
	for (uint32_t index = 0; index < MAX_HOLDERS; index++) {
		struct homefs_lock lock = { .index = index, .job = job_id };
		if (ioctl(mapped, (int)HOMEFS_LIST_LOCK, &lock) < 0)
			return 0;
		if (lock.needs_descriptor)
			return 1;
	}
	return 0;
}

/*
 * A duplicate of a running task's descriptor would keep its lock after the task has closed it. So only the descriptors
 * of a file that is in doubt are examined.
 */
static void list_if_stuck(int mapped, char **pids, const struct mappings *at)
{
	if (!needs_descriptor(mapped))
		return;
	for (char **pid = pids; *pid != NULL; pid++)
		each_descriptor(*pid, list_descriptor_of, mapped);
	list_file(mapped, at->pid, 0, (struct lock){ .mapping = at->start });
}

/* `sharing` is the last letter of the permissions. */
static void list_mappings(char **pids, const char *pid, char sharing, unsigned expected)
{
	unsigned long long examined = 0;
	for (struct mappings at = mappings_of(number_in(pid)); next_mapping(&at);) {
		if (at.inode == 0 || at.inode == examined || at.permissions[3] != sharing || listed_count >= expected)
			continue;
		int fd = open_mapped_file(&at);
		if (is_regular(fd) && listing == LIST_STUCK_MAPPINGS) {
			list_if_stuck(fd, pids, &at);
			examined = at.inode;
		} else if (is_regular(fd)) {
			list_file(fd, at.pid, pid_inside(pid), (struct lock){ .mapping = at.start });
		}
		close(fd);
	}
}

unsigned home_locks_list(uint32_t job, char **pids, unsigned expected, enum lock_listing what)
{
	listing = what;
	job_pids = pids;
	job_id = job;
	for (char **pid = pids; *pid != NULL && what == LIST_LOCKS; pid++)
		each_descriptor(*pid, list_descriptor, 0);
	/* Each mapping costs a round trip, and the few shared ones are the likely holders. */
	for (const char *sharing = "sp"; *sharing != 0; sharing++)
		for (char **pid = pids; *pid != NULL && listed_count < expected; pid++)
			list_mappings(pids, *pid, *sharing, expected);
	return listed_count;
}

/* Shows the server that this open file is no mapping, if it is the same file as `mapped`. */
static int reveal_descriptor(const char *pid, const char *number, int inside, int mapped)
{
	(void)inside;
	if (!is_same_file(pid, number, mapped))
		return 0;
	int fd = dup_task_fd(number_in(pid), number_in(number));
	ioctl(fd, (int)HOMEFS_LIST_LOCK, &(struct homefs_lock){ .index = UINT32_MAX });
	close(fd);
	return 0;
}

/* These two return 0 or a negative errno. */
static long lock_mapped(pid_t pid, const struct lock *lock, struct homefs_adoption adoption)
{
	struct homefs_mapped_lock wanted = {
		.adoption = adoption,
		.type = strcmp(lock->mode, "write") == 0 ? F_WRLCK : F_RDLCK,
		.start = (uint64_t)lock->start,
		.end = lock->end < 0 ? INT64_MAX : (uint64_t)lock->end,
	};
	int fd = -1;
	for (struct mappings at = mappings_of(pid); next_mapping(&at);)
		if (at.start <= lock->mapping && lock->mapping < at.end)
			fd = open_mapped_file(&at);
	for (char **each = job_pids; *each != NULL; each++)
		each_descriptor(*each, reveal_descriptor, fd);
	long result = !is_regular(fd) ? -ENOENT : ioctl(fd, (int)HOMEFS_LOCK_MAPPED, &wanted) < 0 ? -errno : 0;
	close(fd);
	return result;
}

static long announce(pid_t pid, const struct lock *lock, struct homefs_adoption adoption)
{
	int fd = dup_task_fd(pid, lock->fd);
	long result = fd < 0 || ioctl(fd, (int)HOMEFS_ADOPT, &adoption) < 0 ? -errno : 0;
	close(fd);
	return result;
}

static long adopt(pid_t pid, const struct lock *lock)
{
	struct homefs_adoption adoption = { .job = job_id, .is_flock = strcmp(lock->kind, "flock") == 0 };
	char *rest;
	adoption.ticket.port = (uint32_t)strtoul(lock->file, &rest, 16);
	adoption.ticket.secret = *rest == ':' ? strtoull(rest + 1, &rest, 16) : 0;
	adoption.ticket.covers_mappings = strcmp(rest, ":1") == 0;
	long result = lock->mapping == 0 ? announce(pid, lock, adoption) : lock_mapped(pid, lock, adoption);
	/* A checkpoint's locks have no ticket, and any file system can take them. */
	return result == -ENOTTY && adoption.ticket.port == 0 ? 0 : result;
}

int home_locks_adopt(uint32_t job, char **pids)
{
	job_id = job;
	job_pids = pids;
	return locks_take(pids, adopt);
}
