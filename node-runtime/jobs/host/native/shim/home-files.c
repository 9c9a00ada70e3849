/* A job's calls to the server of its home's files. */
#define _GNU_SOURCE
#include "home-files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "helpers/tasks.h"

enum { MAX_HOLDERS = 4096 };

/* The secrets of the holders that were printed. */
static uint64_t listed[MAX_HOLDERS];
static unsigned listed_count;
static uint32_t adopting_job;

static int fail(const char *what)
{
	fprintf(stderr, "%s: %s\n", what, strerror(errno));
	return 1;
}

static uint32_t id_of(const char *job)
{
	return (uint32_t)strtoul(job, NULL, 16);
}

/* Calls `visit` for each mount of home whose path begins with the prefix, and returns whether it ever returned 1. */
static int each_mount(const char *prefix, int (*visit)(const struct mntent *mount))
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	int found = 0;
	for (const struct mntent *mount; mounts != NULL && (mount = getmntent(mounts)) != NULL;)
		if (strcmp(mount->mnt_type, HOMEFS_TYPE) == 0 && strncmp(mount->mnt_dir, prefix, strlen(prefix)) == 0)
			found |= visit(mount);
	if (mounts != NULL)
		endmntent(mounts);
	return found;
}

static int is_root(const struct mntent *mount)
{
	return strcmp(mount->mnt_dir, "/") == 0;
}

/*
 * syncfs(2) only queues the dirty pages of mappings, and a barrier on the same mount waits for them. A page that was
 * written again on its way is queued when its first write returns, so a second barrier follows.
 */
static int write_mappings(const struct mntent *mount)
{
	struct statfs state;
	if (strncmp(mount->mnt_opts, "rw", 2) != 0)
		return 0;
	int top = open(mount->mnt_dir, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (top < 0)
		sync(); /* the user may search this directory but not read it */
	else
		syncfs(top);
	close(top);
	for (int i = 0; i < 2; i++)
		statfs(mount->mnt_dir, &state);
	return 0;
}

/* The answer follows all writes that the client has acknowledged. Returns -1 with errno. */
static int ask(const char *root, uint32_t id, uint32_t actions, struct homefs_job *job)
{
	*job = (struct homefs_job){ .id = id, .actions = actions };
	int top = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int result = top < 0 ? -1 : ioctl(top, (int)HOMEFS_JOB, job), error = errno;
	close(top);
	job->path[sizeof job->path - 1] = 0;
	errno = error;
	return result;
}

static int flush(const char *root, const char *prefix, uint32_t id, struct homefs_job *job)
{
	int result = ask(root, id, 0, job);
	if (result < 0 || job->mappable_files == 0)
		return result;
	each_mount(prefix, write_mappings);
	return ask(root, id, 0, job);
}

int home_files_flush_own(struct homefs_job *job)
{
	*job = (struct homefs_job){ 0 };
	if (!each_mount("/", is_root))
		return 0;
	if (flush("/", "/", 0, job) < 0)
		return -1;
	return job->error == 0 ? 0 : ask("/", 0, HOMEFS_TAKE_UNSAVED, job);
}

static int is_listed(uint64_t secret, unsigned count)
{
	while (count > 0 && listed[count - 1] != secret)
		count--;
	return count > 0;
}

static void print_lock(int inside, int fd, const struct homefs_lock *from)
{
	static const char *const kinds[] = {
		[HOMEFS_PROCESS] = "fcntl", [HOMEFS_OPEN_FILE] = "ofd", [HOMEFS_FLOCK] = "flock"
	};
	struct lock lock = { .fd = fd, .start = (long long)from->start };
	lock.end = from->end == INT64_MAX ? -1 : (long long)from->end;
	snprintf(lock.kind, sizeof lock.kind, "%s", kinds[from->owner % (HOMEFS_FLOCK + 1)]);
	snprintf(lock.mode, sizeof lock.mode, "%s", from->type == F_WRLCK ? "write" : "read");
	snprintf(lock.file, sizeof lock.file, "%x:%llx", from->ticket.port, (unsigned long long)from->ticket.secret);
	lock_print(inside, &lock, 0);
}

/* Prints each holder once, with the first descriptor through which its owner can take the locks again. */
static int list_descriptor(const char *pid, const char *number, int inside, int unused)
{
	struct flock probe = { .l_type = F_RDLCK, .l_start = HOMEFS_OPEN_FILE_PROBE, .l_len = 1 };
	struct stat state;
	unsigned earlier = listed_count;
	int task = (int)strtol(pid, NULL, 10), target = (int)strtol(number, NULL, 10), fd = dup_task_fd(task, target);
	int is_file =
		fd >= 0 && fstat(fd, &state) == 0 && S_ISREG(state.st_mode) && fcntl(fd, F_OFD_GETLK, &probe) == 0;
	for (uint32_t index = 0; is_file && listed_count < MAX_HOLDERS; index++) {
		struct homefs_lock lock = { .index = index };
		if (ioctl(fd, (int)HOMEFS_LIST_LOCK, &lock) < 0)
			break;
		if ((lock.owner == HOMEFS_PROCESS && lock.pid != (uint32_t)task) ||
		    is_listed(lock.ticket.secret, earlier))
			continue;
		if (!is_listed(lock.ticket.secret, listed_count))
			listed[listed_count++] = lock.ticket.secret;
		print_lock(inside, target, &lock);
	}
	close(fd);
	return unused;
}

int home_files_settle(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;
	snprintf(root, sizeof root, "%s/0", args[1]);
	if (flush(root, args[1], id_of(args[0]), &job) < 0)
		return fail("its home does not serve its files");
	if (job.error != 0)
		return printf("unsaved %u\n", job.error) < 0;
	if (args[2] == NULL || job.lock_holders == 0)
		return 0;
	for (char **pid = args + 2; *pid != NULL; pid++)
		each_descriptor(*pid, list_descriptor, 0);
	if (listed_count == job.lock_holders)
		return 0;
	fputs("it has a database open in WAL mode, or holds a lock on a file for which it has no descriptor\n", stderr);
	return 1;
}

int home_files_own(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;
	snprintf(root, sizeof root, "%s/0", args[1]);
	return ask(root, id_of(args[0]), HOMEFS_OWN_LOCKS, &job) < 0 ? fail("its home does not serve its files") : 0;
}

static long announce_lock(pid_t pid, const struct lock *lock)
{
	struct homefs_adoption adoption = { .job = adopting_job, .is_flock = strcmp(lock->kind, "flock") == 0 };
	char *rest;
	adoption.ticket.port = (uint32_t)strtoul(lock->file, &rest, 16);
	adoption.ticket.secret = *rest == ':' ? strtoull(rest + 1, NULL, 16) : 0;
	int fd = dup_task_fd(pid, lock->fd);
	long result = fd < 0 || ioctl(fd, (int)HOMEFS_ADOPT, &adoption) < 0 ? -errno : 0;
	close(fd);
	/* A checkpoint's locks have no ticket, and any file system can take them. */
	return result == -ENOTTY && adoption.ticket.port == 0 ? 0 : result;
}

int home_files_adopt(char **args)
{
	adopting_job = id_of(args[0]);
	return locks_take(args + 1, announce_lock);
}
