/* The directories are O_PATH descriptors. */
#define _GNU_SOURCE
#include "trees.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../subpaths.h"
#include "places.h"

static const char BYTECODE[] = "__pycache__";

static DIR *open_directory(int parent, const char *name)
{
	int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? NULL : fdopendir(fd);
}

static const char *next_name(DIR *directory)
{
	for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;)
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			return entry->d_name;
	return NULL;
}

static int is_cache_directory(const char *path, const char *name)
{
	char *child = joined_path(path, name), *inside = joined_path(child, "x");
	int is_cache = is_cache_path(inside);
	free(child);
	free(inside);
	return is_cache;
}

char *trees_find(int directory, const char *path, foreign_test *is_foreign, uint64_t since)
{
	DIR *listing = open_directory(directory, ".");
	struct undo_state state;
	char *found = NULL;
	for (const char *name; found == NULL && (name = next_name(listing)) != NULL;) {
		if (is_cache_directory(path, name) || undo_state_at(dirfd(listing), name, &state) < 0)
			continue;
		char *child = joined_path(path, name);
		if (is_foreign(child, &state, since)) {
			found = child;
			break;
		}
		int below = openat(dirfd(listing), name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		found = below < 0 ? NULL : trees_find(below, child, is_foreign, since);
		close(below);
		free(child);
	}
	if (listing != NULL)
		closedir(listing);
	return found;
}

static int is_bytecode(const char *name)
{
	return fnmatch("*.pyc", name, 0) == 0;
}

static int has_only_bytecode(int parent, const char *directory)
{
	DIR *listing = open_directory(parent, directory);
	const char *name;
	if (listing == NULL)
		return 0;
	while ((name = next_name(listing)) != NULL && strcmp(directory, BYTECODE) == 0 && is_bytecode(name))
		;
	closedir(listing);
	return name == NULL;
}

char *trees_find_cache(int directory, const char *path)
{
	DIR *listing = is_cache_directory(path, "") ? NULL : open_directory(directory, ".");
	char *found = NULL;
	if (listing == NULL)
		return NULL;
	for (const char *name; found == NULL && (name = next_name(listing)) != NULL;)
		if (is_cache_directory(path, name) && !has_only_bytecode(dirfd(listing), name))
			found = joined_path(path, name);
	closedir(listing);
	return found;
}

void trees_remove_bytecode(int directory)
{
	DIR *listing = open_directory(directory, BYTECODE);
	if (listing == NULL)
		return;
	for (const char *name; (name = next_name(listing)) != NULL;)
		if (is_bytecode(name))
			unlinkat(dirfd(listing), name, 0);
	closedir(listing);
	unlinkat(directory, BYTECODE, AT_REMOVEDIR);
}
