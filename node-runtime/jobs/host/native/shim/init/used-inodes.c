/* The caller is the ancestor of all of the job's processes. A semaphore is mapped under a temporary name at first. */
#define _GNU_SOURCE
#include "used-inodes.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MAX_PROCESSES = 1024 };

struct walk {
	struct used_inodes *used;
	long pids[MAX_PROCESSES];
	int count;
};

static int has(const struct used_inodes *used, unsigned long long inode)
{
	for (int i = 0; i < used->count; i++)
		if (used->at[i] == inode)
			return 1;
	return 0;
}

static void add(struct used_inodes *used, const char *number)
{
	unsigned long long inode = strtoull(number, NULL, 10);
	if (used->count < MAX_USED_INODES && !has(used, inode))
		used->at[used->count++] = inode;
}

static void read_descriptor(struct walk *walk, const char *path)
{
	char target[32] = "";
	if (readlink(path, target, sizeof target - 1) > 0 && strncmp(target, "socket:[", strlen("socket:[")) == 0)
		add(walk->used, target + strlen("socket:["));
}

static void read_mappings(struct walk *walk, const char *path)
{
	char line[512], inode[24];
	FILE *lines = fopen(path, "re");
	while (lines != NULL && fgets(line, sizeof line, lines) != NULL)
		if (strstr(line, " /dev/shm/") != NULL && sscanf(line, "%*s %*s %*s %*s %23s", inode) == 1)
			add(walk->used, inode);
	if (lines != NULL)
		fclose(lines);
}

static void read_children(struct walk *walk, const char *path)
{
	char pid[16];
	FILE *children = fopen(path, "re");
	while (children != NULL && walk->count < MAX_PROCESSES && fscanf(children, "%15s", pid) == 1)
		walk->pids[walk->count++] = strtol(pid, NULL, 10);
	if (children != NULL)
		fclose(children);
}

static void each_file(struct walk *walk, long pid, const char *files, void (*visit)(struct walk *, const char *))
{
	char pattern[48];
	glob_t found = { 0 };
	snprintf(pattern, sizeof pattern, "/proc/%ld/%s", pid, files);
	glob(pattern, GLOB_NOSORT, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		visit(walk, found.gl_pathv[i]);
	globfree(&found);
}

int used_inodes_include(struct used_inodes *used, unsigned long long inode)
{
	struct walk walk = { used, { getpid() }, !used->is_read };
	used->is_read = 1;
	for (int i = 0; i < walk.count; i++) {
		each_file(&walk, walk.pids[i], "task/*/children", read_children);
		each_file(&walk, walk.pids[i], "fd/*", read_descriptor);
		each_file(&walk, walk.pids[i], "maps", read_mappings);
	}
	return has(used, inode) || used->count == MAX_USED_INODES;
}
