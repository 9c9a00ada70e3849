/*
 * Lets the host's kernel follow a rename at home. The kernel moves a directory's name when it finds the directory under
 * another one. It moves a file's name only in a rename, so the client repeats the rename, and the server feigns it.
 */
#define _GNU_SOURCE
#include "follow.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "invalidations.h"

static int path_of(const struct name *name, char path[PATH_MAX])
{
	if (path_in_volume(name->parent->fd, path) < 0)
		return -1;
	size_t length = path[1] == 0 ? 0 : strlen(path), room = PATH_MAX - length;
	return (size_t)snprintf(path + length, room, "/%s", name->text) < room ? 0 : -1;
}

void follow_node(const struct name *name)
{
	static char from[PATH_MAX], to[PATH_MAX];
	struct file_state state;
	const struct node *node = name->node;
	int is_directory = S_ISDIR(node->identity.type);
	if ((!is_directory && node->handle_count == 0) || path_in_volume(node->fd, to) < 0 || path_of(name, from) < 0)
		return;
	if (strcmp(from, to) != 0 && file_state_at(node->fd, "", &state) == 0 && state.attributes.nlink > 0)
		send_follow(name->parent, is_directory ? NULL : from, to);
}

void follow_name(const struct name *name)
{
	static char path[PATH_MAX];
	if (path_of(name, path) == 0)
		send_follow(name->parent, NULL, path);
}

/* The frame joins the invalidation queue in which the old name is invalidated. */
void follow_lost(struct node *node)
{
	static char path[PATH_MAX];
	struct file_state state;
	if (!S_ISDIR(node->identity.type) || node_id(node) == FUSE_ROOT_ID || node_name(node) != NULL ||
	    path_in_volume(node->fd, path) < 0 || file_state_at(node->fd, "", &state) < 0 ||
	    state.attributes.nlink == 0)
		return;
	send_follow(list_is_empty(&node->names) ? node : LIST_ITEM(node->names.next, struct name, by_node)->parent,
	            NULL, path);
}
