/* Keeps one user from redirecting the writes of another. */
#define _GNU_SOURCE
#include "protection.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../process.h"
#include "cache/names.h"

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
