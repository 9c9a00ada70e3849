/* Tells which rule a node falls under. */
#define _GNU_SOURCE
#include "grant-paths.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "../cache/names.h"
#include "../volumes.h"
#include "defaults.h"

/* A replaced file keeps the rule of its former name. */
static void drop_deletion_suffix(int fd, char *path)
{
	static const char suffix[] = " (deleted)";
	struct stat state;
	char *last = strrchr(path, ' ');
	if (last != NULL && strcmp(last, suffix) == 0 && fstat(fd, &state) == 0 && state.st_nlink == 0)
		*last = 0;
}

static char *path_of_fd(unsigned volume, int fd, const char *name, char *path)
{
	char inner[PATH_MAX];
	const char *top = volumes[volume].path;
	if (path_in_volume(fd, inner) < 0)
		top = "...";
	if (*inner != '/' || inner[1] == 0)
		*inner = 0;
	drop_deletion_suffix(fd, inner);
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

static int is_known_to_host(const struct node *node, const char *name)
{
	struct file_state state;
	const struct name *known = name == NULL ? NULL : name_find(node, name);
	const struct node *file = name == NULL ? node : known == NULL ? NULL : known->node;
	return file != NULL && (file->has_creator || file->handle_count > 0) &&
	       (name == NULL || (file_state_at(node->fd, name, &state) == 0 && node_matches(file, &state)));
}

enum rule_kind kind_in_grant(const struct node *node, const char *name, const char *path, int as_directory)
{
	if (!grant_is_default())
		return grant_kind_of(path);
	int is_directory = name == NULL ? S_ISDIR(node->identity.type) : as_directory;
	int traits = is_directory ? AS_DIRECTORY : is_known_to_host(node, name) ? KNOWN_TO_HOST : 0;
	return defaults_kind_of((struct named_file){ node->fd, name, path }, traits);
}

int is_readable_in_grant(const struct node *node)
{
	char path[PATH_BYTES];
	return rule_count == 0 || grant_allows_reading(kind_in_grant(node, NULL, job_path_of(node, NULL, path), 0));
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
	return !grant_is_default() && node_id(node) != FUSE_ROOT_ID &&
	       (path_in_volume(node->fd, path) < 0 || path[1] == 0);
}

static int rank_of(const struct node *node, int fd)
{
	char path[PATH_BYTES];
	enum rule_kind kind = kind_in_grant(node, NULL, path_of_fd(node->volume, fd, NULL, path), 0);
	return grant_allows_reading(kind) + grant_allows_writing(kind);
}

int has_wider_grant(const struct node *node, int fd, unsigned link_count)
{
	if (rule_count == 0 || (grant_is_default() && (link_count < 2 || S_ISDIR(node->identity.type))))
		return 0;
	return has_left_grant(node) || rank_of(node, fd) > rank_of(node, node->fd);
}
