/* Decides which nodes are installed software, and updates the host when that changes. */
#define _GNU_SOURCE
#include "installed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host-cache.h"
#include "invalidations.h"
#include "native/io.h"

enum { MAX_LIST_BYTES = 1 << 20, MAX_DEPTH = 2048 };

static char *list;
static size_t list_length;

/* Any other place than NOT_INSTALLED and INSTALLED is an offset in the list, just after the node's path in an entry. */
static uint32_t place_below(const char *path, size_t path_length, const char *text)
{
	size_t length = strlen(text);
	uint32_t place = NOT_INSTALLED;
	for (const char *entry = list; entry < list + list_length; entry += strlen(entry) + 1) {
		if (strncmp(entry, path, path_length) != 0 || strncmp(entry + path_length, text, length) != 0 ||
		    entry[path_length + length] != '/')
			continue;
		const char *rest = entry + path_length + length + 1;
		if (*rest == 0)
			return INSTALLED;
		if (place == NOT_INSTALLED)
			place = (uint32_t)(rest - list);
	}
	return place;
}

static uint32_t place_by_name(const struct name *name)
{
	uint32_t above = name->parent->installed_place;
	if (above == NOT_INSTALLED || above == INSTALLED)
		return above;
	const char *before = memrchr(list, 0, above), *path = before == NULL ? list : before + 1;
	return place_below(path, (size_t)(list + above - path), name->text);
}

/* A file that the host also knows by a hard link elsewhere follows the stricter rule. */
static uint32_t place_of(const struct node *node)
{
	if (node_id(node) == FUSE_ROOT_ID)
		return place_below("", 0, FD_PATH(node->volume));
	const struct name *newest = node_name(node);
	uint32_t place = newest == NULL ? NOT_INSTALLED : place_by_name(newest);
	LIST_EACH (link, &node->names) {
		const struct name *name = LIST_ITEM(link, struct name, by_node);
		if (place == INSTALLED && !name->is_displaced && place_by_name(name) != INSTALLED)
			return NOT_INSTALLED;
	}
	return place;
}

/* Outside of system directories, the host must not keep missing names and links. */
static void withdraw_names(struct node *directory)
{
	LIST_EACH (link, &directory->children) {
		const struct name *name = LIST_ITEM(link, struct name, by_parent);
		uint64_t type = name->node == NULL ? 0 : name->node->identity.type;
		if (!name->is_displaced && name->lease != LEASE_NONE && !S_ISDIR(type) && !S_ISREG(type))
			invalidate_name(directory, name->text);
	}
}

static void review(struct node *node, int depth)
{
	uint32_t before = node->installed_place;
	if (depth == MAX_DEPTH || (node->installed_place = place_of(node)) == before)
		return;
	if (node->cache->stamp != 0 && (before == INSTALLED || node->installed_place == INSTALLED)) {
		cache_on_other_rule(node);
		invalidate_node(node, ATTRIBUTES_ONLY);
	}
	if (before == INSTALLED)
		withdraw_names(node);
	LIST_EACH (link, &node->children) {
		struct node *child = LIST_ITEM(link, struct name, by_parent)->node;
		if (child != NULL)
			review(child, depth + 1);
	}
}

void installed_review(struct node *node)
{
	if (installed_has_declarations())
		review(node, 0);
}

int installed_has_declarations(void)
{
	return list_length > 0;
}

/* The roots come first, so a node that stays installed keeps its cache. */
int installed_declare(int fd)
{
	size_t length;
	char *text = read_whole(fd, MAX_LIST_BYTES, &length);
	if (text == NULL)
		return errno;
	free(list);
	list = text;
	list_length = length;
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot))
		if (node->installed_place != INSTALLED)
			node->installed_place = NOT_INSTALLED;
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot))
		review(node, 0);
	return 0;
}
