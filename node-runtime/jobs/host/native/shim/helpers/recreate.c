/* Implements `shim recreate`. Each step returns -1 with errno, which is ESTALE if a file is not the expected one. */
#define _GNU_SOURCE
#include "recreate.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include "../init/program.h"
#include "digest.h"
#include "identify.h"

enum { STEP, DIRECTORY, NAME, KEY, SIZE, COMMON_ARGS };
enum { SOURCE = COMMON_ARGS, MODE, SUM, COPY_ARGS };
enum { IDENTITY = COMMON_ARGS, IDENTITY_ARGS };
enum { NO_REPLACE = 1, PIECE_BYTES = 1 << 20 };
/* The file may have been replaced by a link or a FIFO. */
enum { OPEN_FLAGS = O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC };

static int stale(void)
{
	errno = ESTALE;
	return -1;
}

static int read_identity(int fd, char identity[IDENTITY_BYTES])
{
	struct file_state state;
	if (fd < 0 || read_file_state(fd, "", AT_EMPTY_PATH, IDENTIFY_MASK, &state) < 0)
		return -1;
	identity_of(".", &state, identity);
	return 0;
}

static int open_known(const char *name, int flags, const char *expected)
{
	char identity[IDENTITY_BYTES];
	int fd = open(name, flags | OPEN_FLAGS);
	if (read_identity(fd, identity) < 0)
		return -1;
	return strcmp(identity, expected) == 0 ? fd : stale();
}

/* The checksum is that of the copy, because the source may change at any time. */
static int copy_contents(int from, int to, uint64_t size, uint64_t expected_sum)
{
	uint64_t sum;
	for (uint64_t left = size; left > 0;) {
		ssize_t n = sendfile(to, from, NULL, left < PIECE_BYTES ? (size_t)left : PIECE_BYTES);
		if (n <= 0)
			return n < 0 ? -1 : stale();
		left -= (uint64_t)n;
	}
	return digest_whole(to, size, &sum) == 0 && sum == expected_sum ? 0 : stale();
}

/* Changes only what differs, because FAT refuses both calls. */
static int copy_rights(int from, int to, mode_t mode)
{
	struct stat source, copy;
	if (fstat(from, &source) < 0 || fstat(to, &copy) < 0)
		return -1;
	if (source.st_gid != copy.st_gid && fchown(to, (uid_t)-1, source.st_gid) < 0)
		return -1;
	return (copy.st_mode & ~(mode_t)S_IFMT) == mode ? 0 : fchmod(to, mode);
}

static int discard(const char *draft)
{
	return unlink(draft) < 0 && errno != ENOENT ? -1 : 0;
}

static int copy(const char *draft, uint64_t size, char *const *arg)
{
	char identity[IDENTITY_BYTES];
	int from = open(arg[SOURCE], O_RDONLY | OPEN_FLAGS);
	if (from < 0 || discard(draft) < 0)
		return -1;
	int to = open(draft, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (to < 0 || copy_contents(from, to, size, strtoull(arg[SUM], NULL, 16)) < 0 ||
	    copy_rights(from, to, (mode_t)strtoul(arg[MODE], NULL, 10)) < 0 || fsync(to) < 0 ||
	    read_identity(to, identity) < 0)
		return -1;
	return fputs(identity, stdout);
}

/* The name need not be durable, because the next resume would make another copy. NFS lacks RENAME_NOREPLACE. */
static int publish(const char *draft, const char *name, const char *identity)
{
	if (open_known(draft, O_PATH, identity) < 0)
		return -1;
	if (syscall(SYS_renameat2, AT_FDCWD, draft, AT_FDCWD, name, NO_REPLACE) == 0)
		return 0;
	return errno != EINVAL || link(draft, name) < 0 ? -1 : unlink(draft);
}

/* A second name would lose the bytes too. The draft is one if `publish` was killed on NFS. */
static int rewind_copy(const char *draft, const char *name, uint64_t size, const char *identity)
{
	struct stat state;
	int fd = open_known(name, O_WRONLY, identity);
	if (fd < 0 || discard(draft) < 0 || fstat(fd, &state) < 0)
		return -1;
	if (state.st_nlink > 1) {
		errno = EMLINK;
		return -1;
	}
	return state.st_size < (off_t)size ? stale() : ftruncate(fd, (off_t)size);
}

static int run(char *const *arg, size_t count)
{
	char draft[NAME_MAX + 1];
	uint64_t size = strtoull(arg[SIZE], NULL, 10);
	snprintf(draft, sizeof draft, DRAFT_PREFIX "%s", arg[KEY]);
	if (count == COPY_ARGS && strcmp(arg[STEP], "copy") == 0)
		return copy(draft, size, arg);
	if (count == IDENTITY_ARGS && strcmp(arg[STEP], "publish") == 0)
		return publish(draft, arg[NAME], arg[IDENTITY]);
	if (count == IDENTITY_ARGS && strcmp(arg[STEP], "rewind") == 0)
		return rewind_copy(draft, arg[NAME], size, arg[IDENTITY]);
	if (count == COMMON_ARGS && strcmp(arg[STEP], "discard") == 0)
		return discard(draft);
	errno = EINVAL;
	return -1;
}

/* A confined user's host may have put a link into the path. Her steps have this prefix. */
static int enter_directory(char **arg)
{
	static const char PREFIX[] = "without-links-";
	char real[PATH_MAX];
	if (chdir(arg[DIRECTORY]) < 0)
		return -1;
	if (strncmp(arg[STEP], PREFIX, sizeof PREFIX - 1) != 0)
		return 0;
	arg[STEP] += sizeof PREFIX - 1;
	return getcwd(real, sizeof real) != NULL && strcmp(real, arg[DIRECTORY]) == 0 ? 0 : stale();
}

int recreate_step(struct spec *spec, char **args)
{
	(void)args;
	if (spec->args.count < COMMON_ARGS || drop_privileges(spec) < 0)
		return 1;
	if (enter_directory(spec->args.at) == 0 && run(spec->args.at, spec->args.count) >= 0)
		return fflush(stdout) != 0;
	fputs(errno == ESTALE ? "the file has changed meanwhile" : strerror(errno), stdout);
	return 1;
}
