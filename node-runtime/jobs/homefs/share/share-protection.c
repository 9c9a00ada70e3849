/* Keeps one caller of /mfs from redirecting the writes of another. */
#define _GNU_SOURCE
#include "share-protection.h"

#include <sys/stat.h>
#include <unistd.h>

#include "../server/file-state.h"
#include "native/share-calls.h"
#include "shares.h"

int is_planted(int fd, const char *path)
{
	struct stat file, directory;
	if (fstat(fd, &file) < 0 || S_ISDIR(file.st_mode))
		return 0;
	/* Many callers are `nobody`. They can read each other's files anyway, but a link leads to the caller's own. */
	int is_anonymous = S_ISLNK(file.st_mode) && file.st_uid == NOBODY;
	if (file.st_uid == getuid() && !is_anonymous)
		return 0;
	int parent = open_directory_of(path);
	if (parent < 0)
		return 1;
	int is_known = fstat(parent, &directory) == 0;
	close(parent);
	if (!is_known)
		return 1;
	int is_common = (directory.st_mode & S_ISVTX) && (directory.st_mode & (S_IWGRP | S_IWOTH));
	return is_common && (file.st_uid != directory.st_uid || is_anonymous);
}

int may_link(int fd)
{
	struct stat file;
	if (fstat(fd, &file) < 0)
		return 0;
	return file.st_uid == getuid() || (S_ISREG(file.st_mode) && access(FD_PATH(fd), R_OK | W_OK) == 0);
}
