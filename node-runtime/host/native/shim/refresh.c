/* Makes a new job see what has changed at home, although it shares its NFS caches with the user's other jobs. */
#define _GNU_SOURCE
#include "refresh.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "file-state.h"

/* Each file costs a round trip, so this bounds the delay beside a job that holds thousands. */
enum { MAX_REFRESHED = 256 };

/* Without the times in the mask, NFS does not flush the file first. */
static int state_of(int directory, const char *path, int flags, struct file_state *state)
{
	return read_file_state(directory, path, flags, TYPE_MODE_INODE_SIZE, state);
}

static int refresh_mount(const struct mntent *entry)
{
	struct file_state state;
	unsigned long flags = (strncmp(entry->mnt_opts, "ro", 2) == 0 ? MS_RDONLY : 0) | (strstr(entry->mnt_opts, ",noexec") ? MS_NOEXEC : 0);
	/* A remount that changes nothing still empties the dentry cache (reconfigure_super in fs/super.c). */
	if (mount(NULL, entry->mnt_dir, NULL, MS_REMOUNT | MS_NOSUID | MS_NODEV | flags, NULL) < 0)
		return -1;
	/* The top directory stays cached. It is skipped if it is read-only, because a home can have dozens of snaps. */
	return flags & MS_RDONLY ? 0 : state_of(AT_FDCWD, entry->mnt_dir, FORCE_SYNC, &state);
}

int refresh_mounts(int all)
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	if (mounts == NULL)
		return -1;
	int result = 0;
	for (struct mntent *entry; (entry = getmntent(mounts)) != NULL;)
		if (strcmp(entry->mnt_type, "nfs4") == 0 && (all || strstr(entry->mnt_opts, ",lookupcache=pos")))
			result |= refresh_mount(entry);
	endmntent(mounts);
	return result;
}

static struct {
	uint64_t inode;
	uint32_t major, minor;
} seen[MAX_REFRESHED];
static size_t count;

/* Returns 0 if the file was already fetched, or if the limit is reached. */
static int fetch_once(const char *path)
{
	struct file_state state;
	if (count == MAX_REFRESHED || state_of(AT_FDCWD, path, DONT_SYNC, &state) < 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		if (seen[i].inode == state.inode && seen[i].major == state.major && seen[i].minor == state.minor)
			return 0;
	seen[count].inode = state.inode;
	seen[count].major = state.major;
	seen[count++].minor = state.minor;
	state_of(AT_FDCWD, path, FORCE_SYNC, &state);
	return 1;
}

static int is_outside_home(const char *path)
{
	static const char *const skipped[] = { "/usr/", "/dev/", "/proc/", "/sys/", "/mfs/" };
	for (size_t i = 0; i < sizeof skipped / sizeof skipped[0]; i++)
		if (strncmp(path, skipped[i], strlen(skipped[i])) == 0)
			return 1;
	return path[0] != '/' || path[1] == 0;
}

/* Fetches the file behind a link in /proc/PID, and the directories above it, which it keeps cached too. */
static void refresh_link(int pid, const char *name)
{
	char link[320], path[PATH_MAX + 32];
	snprintf(link, sizeof link, "/proc/%d/%s", pid, name);
	int prefix = snprintf(path, sizeof path, "/proc/%d/root", pid);
	ssize_t length = readlink(link, path + prefix, PATH_MAX - 1);
	path[prefix + (length < 0 ? 0 : length)] = 0;
	if (is_outside_home(path + prefix) || !fetch_once(link))
		return;
	for (char *slash; (slash = strrchr(path, '/')) > path + prefix;) {
		*slash = 0;
		fetch_once(path);
	}
}

static void refresh_process(int pid)
{
	char name[288];
	refresh_link(pid, "cwd");
	refresh_link(pid, "exe");
	snprintf(name, sizeof name, "/proc/%d/fd", pid);
	DIR *descriptors = opendir(name);
	for (struct dirent *entry; descriptors != NULL && (entry = readdir(descriptors)) != NULL;) {
		snprintf(name, sizeof name, "fd/%s", entry->d_name);
		if (entry->d_name[0] != '.')
			refresh_link(pid, name);
	}
	if (descriptors != NULL)
		closedir(descriptors);
}

/* A process that is still launching has this machine's files open, not home's. */
static int is_inside_job(int pid)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/root/dev/.plumpos", pid);
	return access(path, F_OK) == 0;
}

void refresh_held(char *cgroups)
{
	char path[PATH_MAX];
	count = 0;
	for (char *cgroup = strtok(cgroups, "\t\n"); cgroup != NULL; cgroup = strtok(NULL, "\t\n")) {
		/* The cgroups are mounted only in the agent's namespace. */
		snprintf(path, sizeof path, "/proc/%d/root%s/cgroup.procs", getppid(), cgroup);
		FILE *processes = fopen(path, "re");
		for (int pid; processes != NULL && fscanf(processes, "%d", &pid) == 1;)
			if (is_inside_job(pid))
				refresh_process(pid);
		if (processes != NULL)
			fclose(processes);
	}
}
