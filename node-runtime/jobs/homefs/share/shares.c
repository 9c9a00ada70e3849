/* Keeps a caller inside the shared directories. The kernel checks her permissions, because this process is her. */
#define _GNU_SOURCE
#include "shares.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../subpaths.h"

static struct share shares[MAX_SERVED_SHARES];
static size_t count;

void shares_init(char **args)
{
	for (; args[0] != NULL && args[1] != NULL && args[2] != NULL && count < MAX_SERVED_SHARES; args += 3)
		shares[count++] = (struct share){ args[1], args[2], strcmp(args[0], "rw") == 0 };
}

const struct share *share_at(size_t index)
{
	return index < count ? &shares[index] : NULL;
}

/* A path with `..` or `//` could reach a read-only share through the writable one around it. */
static int is_normal(const char *path)
{
	if (*path != '/')
		return 0;
	for (const char *at = path; path[1] != 0 && *at != 0;) {
		size_t length = strcspn(++at, "/");
		if (length <= 2 && strspn(at, ".") >= length)
			return 0;
		at += length;
	}
	return 1;
}

const struct share *share_of(const char *path)
{
	const struct share *best = NULL;
	for (size_t i = 0; i < count; i++)
		if (below(path, shares[i].path) != NULL &&
		    (best == NULL || strlen(shares[i].path) > strlen(best->path)))
			best = &shares[i];
	return is_normal(path) ? best : NULL;
}

int contains_share(const char *path)
{
	for (size_t i = 0; i < count; i++)
		if (below(shares[i].path, path) != NULL)
			return 1;
	return 0;
}

int is_above_shares(const char *path)
{
	return (strcmp(path, "/") == 0 || contains_share(path)) && is_normal(path) && share_of(path) == NULL;
}

static int open_without_links(int directory, const char *path, unsigned resolve)
{
	struct open_how how = { .flags = O_PATH | O_NOFOLLOW | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS | resolve };
	int fd = (int)syscall(SYS_openat2, directory, path, &how, sizeof how);
	return fd >= 0 ? fd : errno == EXDEV ? -EACCES : -errno;
}

int open_shared(const char *path)
{
	const struct share *share = share_of(path);
	if (share == NULL)
		return -ENOENT;
	/* The share is opened anew each time, so that an idle connection keeps no disk busy. */
	int top = open_without_links(AT_FDCWD, share->source, 0);
	if (top < 0)
		return top;
	const char *rest = below(path, share->path);
	int fd = open_without_links(top, *rest == 0 ? "." : rest, RESOLVE_BENEATH | RESOLVE_NO_XDEV);
	close(top);
	return fd;
}

int open_directory_of(const char *path)
{
	char parent[PATH_MAX];
	size_t length = (size_t)(strrchr(path, '/') + 1 - path);
	if (length >= sizeof parent)
		return -ENAMETOOLONG;
	memcpy(parent, path, length);
	parent[length == 1 ? 1 : length - 1] = 0;
	return open_shared(parent);
}

int open_parent(const char *path, const char **name)
{
	const struct share *share = share_of(path);
	if (share == NULL || !share->is_writable || *below(path, share->path) == 0)
		return -EROFS;
	*name = strrchr(path, '/') + 1;
	return open_directory_of(path);
}
