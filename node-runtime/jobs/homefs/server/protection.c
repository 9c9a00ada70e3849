/* Keeps one user from redirecting the writes of another. */
#define _GNU_SOURCE
#include "protection.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../process.h"
#include "../share/shares.h"
#include "cache/names.h"
#include "native/share-calls.h"

int is_protected_in(const struct file_state *file, struct node *directory)
{
	struct file_state above;
	if (file->attributes.uid == getuid() || S_ISDIR(file->attributes.mode) || node_state(directory, &above) < 0)
		return 0;
	uint32_t mode = above.attributes.mode;
	if (!(mode & S_ISVTX) || file->attributes.uid == above.attributes.uid)
		return 0;
	if (S_ISLNK(file->attributes.mode))
		return (mode & S_IWOTH) && read_setting("/proc/sys/fs/protected_symlinks") > 0;
	unsigned level = read_setting("/proc/sys/fs/protected_regular");
	return ((mode & S_IWOTH) && level >= 1) || ((mode & S_IWGRP) && level >= 2);
}

int is_protected(struct node *node)
{
	struct file_state state;
	const struct name *name = node_name(node);
	return name != NULL && node_state(node, &state) == 0 && is_protected_in(&state, name->parent);
}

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
