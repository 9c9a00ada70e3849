/*
 * The overlay alone keeps every change from home's files. Its upper layer is filled in advance only because the kernel
 * would copy a whole file that is opened for writing, and cannot copy a directory that the user may not read.
 */
#define _GNU_SOURCE
#include "overlay.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

/* The layers are assembled in a tmpfs at this path, which is detached afterwards. */
#define LAYERS "/tmp"
#define UPPER LAYERS "/upper"
#define WORK LAYERS "/work"
#define ATTRIBUTES_MARK "/./"

/* CRIU looks for the build ID of a program in this part of it. */
enum { ELF_HEAD_BYTES = 1 << 20, PATH_BYTES = 32, OPTIONS_BYTES = 128 };

static void path_of(char path[PATH_BYTES], int fd)
{
	snprintf(path, PATH_BYTES, "/proc/self/fd/%d", fd);
}

static int copy_attributes(int directory, const char *name, const struct stat *state)
{
	if (fchownat(directory, name, state->st_uid, state->st_gid, 0) < 0)
		return -1;
	return fchmodat(directory, name, state->st_mode & ~(mode_t)S_IFMT, 0);
}

/* CRIU does not read a file that the user may only write either. */
static int copy_elf_head(int lower, int to)
{
	static char head[ELF_HEAD_BYTES];
	char path[PATH_BYTES];
	path_of(path, lower);
	int from = open(path, O_RDONLY | O_CLOEXEC);
	if (from < 0)
		return 0;
	int is_elf = pread(from, head, SELFMAG, 0) == SELFMAG && memcmp(head, ELFMAG, SELFMAG) == 0;
	ssize_t length = is_elf ? read_some(from, head, sizeof head) : 0;
	close(from);
	return length < 0 ? -1 : write_all(to, head, (size_t)length);
}

/* Creates an empty directory or a sparse file with the attributes that CRIU checks. Other kinds need no stand-in. */
static int make_stand_in(int lower, int directory, const char *name)
{
	struct stat state;
	if (fstat(lower, &state) < 0)
		return -1;
	if (S_ISDIR(state.st_mode)) {
		if (mkdirat(directory, name, S_IRWXU) < 0)
			return errno == EEXIST ? 0 : -1;
		return copy_attributes(directory, name, &state);
	}
	if (!S_ISREG(state.st_mode))
		return 0;
	int file = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR);
	if (file < 0)
		return errno == EEXIST ? 0 : -1;
	int has_failed = copy_elf_head(lower, file) < 0 || ftruncate(file, state.st_size) < 0;
	close(file);
	return has_failed ? -1 : copy_attributes(directory, name, &state);
}

/* Stands in for a file that a resume would recreate. `attributes` is MODE:UID:GID. */
static int make_missing(int directory, const char *name, const char *attributes)
{
	struct stat state = { 0 };
	if (sscanf(attributes, "%u:%u:%u", &state.st_mode, &state.st_uid, &state.st_gid) != 3)
		return 0;
	if (mknodat(directory, name, S_IFREG, 0) < 0)
		return errno == EEXIST ? 0 : -1;
	return copy_attributes(directory, name, &state);
}

/* Replaces the descriptor of a directory with that of its entry, or with -1. */
static void descend(int *fd, const char *name)
{
	int below = strcmp(name, "..") == 0 ? -1 : openat(*fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	close(*fd);
	*fd = below;
}

/* Makes stand-ins for as much of the path as exists. CRIU reports a file that is missing. */
static int prepare_path(int top, char *path)
{
	int lower = dup(top), upper = open(UPPER, O_PATH | O_CLOEXEC), result = 0;
	char *attributes = strstr(path, ATTRIBUTES_MARK);
	if (attributes != NULL)
		*attributes = 0;
	for (char *next; path != NULL && upper >= 0 && result == 0; path = next) {
		next = cut_at(path, '/');
		descend(&lower, path);
		if (lower < 0 && next == NULL && attributes != NULL)
			result = make_missing(upper, path, attributes + strlen(ATTRIBUTES_MARK));
		if (lower < 0)
			break;
		result = make_stand_in(lower, upper, path);
		descend(&upper, path);
	}
	close(lower);
	close(upper);
	return result;
}

static int mount_layers(int lower, char *paths)
{
	char at[PATH_BYTES], options[OPTIONS_BYTES];
	struct stat state;
	path_of(at, lower);
	if (fstat(lower, &state) < 0 || make_stand_in(lower, AT_FDCWD, UPPER) < 0)
		return -1;
	if (!S_ISDIR(state.st_mode))
		return mount(UPPER, at, NULL, MS_BIND, NULL);
	while (paths != NULL) {
		char *end = strstr(paths, "//");
		if (end != NULL)
			*end = 0;
		if (prepare_path(lower, paths) < 0)
			return -1;
		paths = end == NULL ? NULL : end + 2;
	}
	snprintf(options, sizeof options, "lowerdir=%s,upperdir=" UPPER ",workdir=" WORK, at);
	return mkdir(WORK, S_IRWXU) < 0 ? -1 : mount("trial", at, "overlay", MS_NOSUID | MS_NODEV, options);
}

int overlay_cover(int lower, char *paths)
{
	if (mount("trial", LAYERS, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700") < 0 || mount_layers(lower, paths) < 0)
		return -1;
	return umount2(LAYERS, MNT_DETACH);
}
