/* Tells which rule of a confined user a node falls under. */
#define _GNU_SOURCE
#include "grant-paths.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "../volumes.h"

static char *path_of_fd(unsigned volume, int fd, const char *name, char *path)
{
	char inner[PATH_MAX];
	const char *top = volumes[volume].path;
	if (path_in_volume(fd, inner) < 0 || inner[1] == 0)
		*inner = 0;
	snprintf(path, PATH_BYTES, "%s%s%s%.*s", top[1] == 0 ? "" : top, inner, name == NULL ? "" : "/", NAME_MAX,
	         name == NULL ? "" : name);
	if (*path == 0)
		snprintf(path, PATH_BYTES, "/");
	return path;
}

char *job_path_of(const struct node *node, const char *name, char *path)
{
	return path_of_fd(node->volume, node->fd, name, path);
}

int is_readable_in_grant(const struct node *node)
{
	char path[PATH_BYTES];
	return rule_count == 0 || grant_allows_reading(grant_kind_of(job_path_of(node, NULL, path)));
}

int is_only_passable(const struct node *node)
{
	char path[PATH_BYTES];
	return S_ISDIR(node->identity.type) && !is_readable_in_grant(node) &&
	       (node_id(node) == FUSE_ROOT_ID || grant_leads_to_rule(job_path_of(node, NULL, path)));
}

/* The kernel gives such a file a mere slash as its path. */
int has_left_grant(const struct node *node)
{
	char path[PATH_MAX];
	return node_id(node) != FUSE_ROOT_ID && (path_in_volume(node->fd, path) < 0 || path[1] == 0);
}

static int rank_of(unsigned volume, int fd)
{
	char path[PATH_BYTES];
	enum rule_kind kind = grant_kind_of(path_of_fd(volume, fd, NULL, path));
	return grant_allows_reading(kind) + grant_allows_writing(kind);
}

int has_wider_grant(const struct node *node, int fd)
{
	return rule_count > 0 && (has_left_grant(node) || rank_of(node->volume, fd) > rank_of(node->volume, node->fd));
}
