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

#include "home-locks.h"
#include "native/pid-text.h"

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

/* A job can only move to home's file server, and never away from it. */
static int is_served(void)
{
	static int was_served;
	return was_served = was_served || each_mount("/", is_root);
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

/* Returns -1 with errno. */
static int call(const char *root, int command, void *argument)
{
	int top = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int result = top < 0 ? -1 : ioctl(top, command, argument), error = errno;
	close(top);
	errno = error;
	return result;
}

/* The answer follows all writes that the client has acknowledged. Returns -1 with errno. */
static int ask(const char *root, uint32_t id, uint32_t actions, struct homefs_job *job)
{
	*job = (struct homefs_job){ .id = id, .actions = actions };
	int result = call(root, (int)HOMEFS_JOB, job);

	job->path[sizeof job->path - 1] = 0;
	return result;
}

static int flush(const char *root, const char *prefix, uint32_t id, int is_over, struct homefs_job *job)
{
	int result = ask(root, id, is_over ? HOMEFS_FORGET_IF_FLUSHED : 0, job);
	if (result < 0 || job->mappable_files == 0)
		return result;
	each_mount(prefix, write_mappings);
	return ask(root, id, is_over ? HOMEFS_FORGET : 0, job);
}

int home_files_flush_own(struct homefs_job *job, int is_over)
{
	*job = (struct homefs_job){ 0 };
	return is_served() ? flush("/", "/", 0, is_over, job) : 0;
}

/* Without the introduction, the job can only clean up less after a failed write. So no error matters here. */
void home_files_introduce_own(char **env, int stderr_file)
{
	static const char KEY[] = "TMPDIR=";
	struct homefs_introduction introduction = { 0 };
	struct stat state;
	char path[PATH_MAX];

	while (env != NULL && *env != NULL && strncmp(*env, KEY, strlen(KEY)) != 0)
		env++;
	const char *temporary = env == NULL || *env == NULL ? "" : *env + strlen(KEY);
	if ((*temporary != '/' && stderr_file < 0) || !is_served())
		return;
	if (*temporary == '/' && realpath(temporary, path) != NULL)
		snprintf(introduction.temporary, sizeof introduction.temporary, "%.500s", path);
	if (fstat(stderr_file, &state) == 0)
		introduction.stderr_inode = state.st_ino;
	call("/", (int)HOMEFS_INTRODUCE, &introduction);
}

/* A job that an upgrade has left on its home may still have a server that does not know this call. */
int home_files_introduce(char **args)
{
	char root[PATH_MAX];
	struct homefs_introduction introduction = {
		.job = { .id = id_of(args[0]), .error = (uint32_t)strtoul(args[5], NULL, 10) },
		.started_ms = strtoull(args[2], NULL, 10),
		.stderr_inode = strtoull(args[3], NULL, 10),
	};

	snprintf(root, sizeof root, "%s/0", args[1]);
	snprintf(introduction.temporary, sizeof introduction.temporary, "%s", args[4]);
	snprintf(introduction.job.path, sizeof introduction.job.path, "%s", args[6]);
	if (call(root, (int)HOMEFS_INTRODUCE, &introduction) < 0 && (errno != ENOTTY || introduction.job.error != 0))
		return fail("its home does not serve its files");
	return 0;
}

void home_files_meet_own(char **args)
{
	struct homefs_meeting meeting = { 0 };
	for (; *args != NULL; args++) {
		const char *text = *args, *end = text + strlen(text);
		for (uint32_t pid; meeting.count < MAX_MET_PIDS && (pid = next_pid(&text, end)) != 0;)
			meeting.pids[meeting.count++] = pid;
	}
	if (meeting.count > 0 && is_served())
		call("/", (int)HOMEFS_MEET, &meeting);
}

/* An earlier release's server may not know this call either. */
int home_files_meet(char **args)
{
	char root[PATH_MAX];
	struct homefs_meeting meeting = { .task = (uint32_t)strtoul(args[1], NULL, 10) };

	snprintf(root, sizeof root, "%s/0", args[0]);
	args += 2;
	do {
		for (meeting.count = 0; meeting.count < MAX_MET_PIDS && *args != NULL; args++)
			meeting.pids[meeting.count++] = (uint32_t)strtoul(*args, NULL, 10);
		if (call(root, (int)HOMEFS_MEET, &meeting) < 0 && errno != ENOTTY)
			return fail("its home does not serve its files");
	} while (*args != NULL);
	return 0;
}

int home_files_forget(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;

	snprintf(root, sizeof root, "%s/0", args[1]);
	return flush(root, args[1], id_of(args[0]), 1, &job) < 0 ? fail("its home does not serve its files") : 0;
}

int home_files_settle(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;
	snprintf(root, sizeof root, "%s/0", args[1]);
	if (flush(root, args[1], id_of(args[0]), 0, &job) < 0)
		return fail("its home does not serve its files");
	if (job.error != 0)
		printf("unsaved %u %.*s\n", job.error, (int)strcspn(job.path, "\n"), job.path);
	if (args[2] != NULL && (job.actions & HOMEFS_SHARES_FIFO)) {
		fputs("it shares a FIFO with another job on its host\n", stderr);
		return 1;
	}
	if (args[2] == NULL || job.lock_holders == 0)
		return 0;
	if (home_locks_list(job.id, args + 2, job.lock_holders, LIST_LOCKS) == job.lock_holders)
		return 0;
	fputs("it has an LMDB database or one in WAL mode open, holds a lock on a mapped file that it has opened "
	      "twice, "
	      "or holds a lock on a file for which it has no descriptor\n",
	      stderr);
	return 1;
}

int home_files_own(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;
	snprintf(root, sizeof root, "%s/0", args[1]);
	return ask(root, id_of(args[0]), HOMEFS_OWN_LOCKS, &job) < 0 ? fail("its home does not serve its files") : 0;
}

int home_files_list_stuck(char **args)
{
	char root[PATH_MAX];
	struct homefs_job job;
	snprintf(root, sizeof root, "%s/0", args[1]);
	if (ask(root, id_of(args[0]), 0, &job) < 0)
		return fail("its home does not serve its files");
	if (job.lock_holders > 0)
		home_locks_list(job.id, args + 2, job.lock_holders, LIST_STUCK_MAPPINGS);
	return 0;
}

int home_files_adopt(char **args)
{
	return home_locks_adopt(id_of(args[0]), args + 1);
}
