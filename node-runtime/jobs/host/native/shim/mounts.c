/* Builds a job's mount tree from the `mount=` records of its specification. */
#define _GNU_SOURCE
#include "mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/records.h"
#include "helpers/overlay.h"

static int flag_of(const char *name)
{
	return strcmp(name, "ro") == 0       ? MS_RDONLY
	       : strcmp(name, "nosuid") == 0 ? MS_NOSUID
	       : strcmp(name, "nodev") == 0  ? MS_NODEV
	       : strcmp(name, "noexec") == 0 ? MS_NOEXEC
	                                     : -1;
}

static long flags_of(char *text)
{
	long flags = 0;
	for (char *next = text; text != NULL && *text != 0; text = next) {
		next = cut_at(text, ',');
		int flag = flag_of(text);
		if (flag < 0)
			return -1;
		flags |= flag;
	}
	return flags;
}

/* Resolves the target inside the job's root, because home's files may contain any symbolic link. */
static int open_target(const char *root, const char *target)
{
	struct open_how how = { .flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };
	int top = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (top < 0 || strcmp(target, "/") == 0)
		return top;
	int fd = (int)syscall(SYS_openat2, top, target, &how, sizeof how);
	int error = errno;
	close(top);
	errno = error;
	return fd;
}

static int with_flags(const char *at, unsigned long flags)
{
	return mount(NULL, at, NULL, MS_BIND | MS_REMOUNT | flags, NULL);
}

/* For mount_setattr(2), which not every C library has. Its values for our four flags equal those of mount(2). */
struct attributes {
	uint64_t set, clear, propagation, user;
};
enum { SETATTR = 442, RECURSIVE = 0x8000 };

/* Sets the flags on a mount and on all mounts below it. */
static int tree_with_flags(int top, unsigned long flags)
{
	struct attributes attributes = { .set = flags };
	return (int)syscall(SETATTR, top, "", AT_EMPTY_PATH | RECURSIVE, &attributes, sizeof attributes);
}

static int cover_with_empty(const char *at, unsigned long flags)
{
	return mount("tmpfs", at, "tmpfs", flags | MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,mode=555");
}

/* Creates the directories of `points` in a new tmpfs. The paths are relative, and separated by two slashes. */
static int make_mount_points(int top, char *points)
{
	int at = dup(top);
	for (char *next; points != NULL && at >= 0; points = next) {
		next = cut_at(points, '/');
		if (*points != 0 && strcmp(points, "..") != 0)
			mkdirat(at, points, 0555);
		int below = *points == 0 ? dup(top) : strcmp(points, "..") == 0 ? -1 : openat(at, points, O_PATH | O_CLOEXEC);
		close(at);
		at = below;
	}
	return close(at);
}

/* Bind-mounts the open descriptor and closes it. Returns -1 with errno, which is that of the open if `fd` is -1. */
static int bind_open(int fd, const char *at, unsigned long more)
{
	char from[32];
	if (fd < 0)
		return -1;
	snprintf(from, sizeof from, "/proc/self/fd/%d", fd);
	int result = mount(from, at, NULL, MS_BIND | more, NULL), error = errno;
	close(fd);
	errno = error;
	return result;
}

/*
 * Covers a directory with an empty one, and a file with the job's own /dev/null, which CRIU restores without options.
 */
static int mask(const struct spec *spec, const char *at)
{
	struct stat state;
	if (stat(at, &state) < 0)
		return errno == ENOENT ? 0 : -1;
	if (S_ISDIR(state.st_mode))
		return cover_with_empty(at, MS_RDONLY);
	/* Home may have any symbolic link at this path. */
	return bind_open(open_target(spec->root, "/dev/null"), at, 0);
}

/*
 * The kernel reports mount points without symbolic links. A link in `source` therefore means that someone with write
 * access to a parent directory has redirected it, so links are refused.
 */
static int bind_exactly(const char *source, const char *at, unsigned long more)
{
	struct open_how how = { .flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS };
	return bind_open((int)syscall(SYS_openat2, AT_FDCWD, source, &how, sizeof how), at, more);
}

static int mount_by_kind(const struct spec *spec, const char *kind, const char *source, const char *at, unsigned long flags, const char *data)
{
	struct stat state;
	if (strcmp(kind, "bind") == 0 || strcmp(kind, "homefs") == 0 || strcmp(kind, "text") == 0)
		return bind_exactly(source, at, 0) < 0 ? -1 : flags == 0 ? 0 : 1;
	if (strcmp(kind, "tree") == 0)
		return bind_exactly(source, at, MS_REC) < 0 ? -1 : 1;
	if (strcmp(kind, "remount") == 0)
		return with_flags(at, flags);
	if (strcmp(kind, "mask") == 0)
		return mask(spec, at);
	if (strcmp(kind, "mfs") == 0 && bind_exactly(source, at, 0) == 0)
		return 0; /* the bind has the flags of /mfs */
	if ((strcmp(kind, "empty") == 0 || strcmp(kind, "mfs") == 0) && (stat(at, &state) < 0 || !S_ISDIR(state.st_mode)))
		return 0;
	if (strcmp(kind, "mfs") == 0)
		return cover_with_empty(at, MS_RDONLY);
	/* Only root can write there. A read-only mount would stay so in a migration, and hide writes from the server. */
	if (strcmp(kind, "empty") == 0)
		return *source != 0 ? bind_exactly(source, at, 0) : cover_with_empty(at, 0) < 0 ? -1 : *data != 0;
	if (strcmp(kind, "proc") == 0 || strcmp(kind, "sysfs") == 0 || strcmp(kind, "devpts") == 0 || strcmp(kind, "tmpfs") == 0)
		return mount(kind, at, kind, flags, data);
	errno = EINVAL;
	return -1;
}

/* Unmounts everything that home has mounted at the target, because the kernel refuses to mount /sys over itself. */
static int detach(const struct spec *spec, const char *target)
{
	char at[32];
	for (;;) {
		int fd = open_target(spec->root, target);
		if (fd < 0)
			return -1;
		snprintf(at, sizeof at, "/proc/self/fd/%d", fd);
		int result = umount2(at, MNT_DETACH), error = errno;
		close(fd);
		if (result < 0)
			return error == EINVAL ? 0 : -1;
	}
}

/* Inside a field, a tab is escaped as \t and a backslash is doubled. */
static void unescape(char *text)
{
	char *to = text;
	for (; *text != 0; text++) {
		int escaped = *text == '\\' && text[1] != 0;
		text += escaped;
		*to++ = escaped && *text == 't' ? '\t' : *text;
	}
	*to = 0;
}

/* Applies one record with the tab-separated fields KIND, SOURCE, TARGET, FLAGS and DATA. */
static int apply_mount(const struct spec *spec, char *line)
{
	char *fields[5] = { line };
	char at[32];
	for (int i = 1; i < 5; i++)
		fields[i] = fields[i - 1] == NULL ? NULL : cut_at(fields[i - 1], '\t');
	long flags = fields[4] == NULL ? -1 : flags_of(fields[3]);
	if (flags < 0) {
		errno = EINVAL;
		return -1;
	}
	for (int i = 1; i < 5; i++)
		unescape(fields[i]);
	if (strcmp(fields[0], "detach") == 0)
		return detach(spec, fields[2]);
	int target = open_target(spec->root, fields[2]);
	int is_optional = strcmp(fields[0], "empty") == 0 || strcmp(fields[0], "mfs") == 0 || strcmp(fields[0], "text") == 0;
	if (target < 0)
		return is_optional || (strcmp(fields[0], "mask") == 0 && errno == ENOENT) ? 0 : -1;
	snprintf(at, sizeof at, "/proc/self/fd/%d", target);
	int result = strcmp(fields[0], "overlay") != 0 ? mount_by_kind(spec, fields[0], fields[1], at, (unsigned long)flags, fields[4])
	             : overlay_cover(target, fields[4]) < 0 ? -1
	                                                    : 1;
	close(target);
	if (result > 0) { /* reopen the target to reach the new mount, and set its flags */
		target = open_target(spec->root, fields[2]);
		snprintf(at, sizeof at, "/proc/self/fd/%d", target);
		int tree = strcmp(fields[0], "tree") == 0;
		if (strcmp(fields[0], "empty") == 0)
			result = make_mount_points(target, fields[4]);
		else
			result = target < 0 ? -1 : tree ? tree_with_flags(target, (unsigned long)flags) : with_flags(at, (unsigned long)flags);
		close(target);
	}
	return result;
}

/* A job that has home's whole tree also follows home's later mounts and unmounts. */
static unsigned long propagation(const struct spec *spec)
{
	for (size_t i = 0; i < spec->mounts.count; i++)
		if (strncmp(spec->mounts.at[i], "tree\t", 5) == 0)
			return MS_SLAVE;
	return MS_PRIVATE;
}

int mounts_make(const struct spec *spec, const char **what)
{
	*what = "/";
	if (mount(NULL, "/", NULL, MS_REC | propagation(spec), NULL) < 0)
		return -1;
	for (size_t i = 0; i < spec->mounts.count; i++) {
		*what = spec->mounts.at[i];
		if (apply_mount(spec, spec->mounts.at[i]) < 0)
			return -1;
	}
	return 0;
}

int mounts_enter(const char *root)
{
	if (chdir(root) < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0)
		return -1;
	return chdir("/");
}
