/* The names that the host's kernel may have cached. */
#include "names.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "../../process.h"

/* The kernel never tells when it forgets a missing name, so only their number bounds them. */
enum { BUCKETS = 1 << 14, MAX_MISSING = 1 << 16, MAX_PRESENT = MAX_NODES };

uint32_t names_serial;

static struct list by_text[BUCKETS], displaced;
static unsigned missing_count, present_count;

static struct list *bucket_of(const struct node *parent, const char *text)
{
	uint32_t hash = parent->slot;
	for (; *text != 0; text++)
		hash = (hash ^ (unsigned char)*text) * 16777619;
	return &by_text[(hash ^ hash >> 16) % BUCKETS];
}

static struct name *find(const struct node *parent, const char *text, int is_displaced)
{
	LIST_EACH (link, bucket_of(parent, text)) {
		struct name *name = LIST_ITEM(link, struct name, by_text);
		if (name->parent == parent && name->is_displaced == is_displaced && strcmp(name->text, text) == 0)
			return name;
	}
	return NULL;
}

struct name *name_find(const struct node *parent, const char *text)
{
	return find(parent, text, 0);
}

struct name *name_find_displaced(const struct node *parent, const char *text)
{
	return find(parent, text, 1);
}

void name_drop(struct name *name)
{
	if (name == NULL)
		return;
	list_remove(&name->by_text);
	list_remove(&name->by_parent);
	list_remove(&name->by_node);
	list_remove(&name->by_serial);
	--*(name->node == NULL && !name->is_displaced ? &missing_count : &present_count);
	if (name->node != NULL)
		node_touch(name->node);
	free(name);
}

void name_displace(struct name *name)
{
	if (name->node == NULL)
		return name_drop(name);
	name->is_displaced = 1;
	name->serial = ++names_serial;
	list_add(&displaced, &name->by_serial);
	node_touch(name->node);
}

void name_expire(struct name *name)
{
	if (name->node == NULL)
		name_drop(name);
	else
		name->lease = LEASE_BRIEF;
}

const struct name *name_note_missing(struct node *directory, const char *text)
{
	struct name *name = name_find(directory, text);
	if (name != NULL)
		name_displace(name);
	if ((name = name_find_displaced(directory, text)) == NULL)
		return NULL;
	name->is_superseded = 1;
	return name->lease == LEASE_LONG ? NULL : name;
}

struct name *names_next_settled(uint32_t serial)
{
	if (list_is_empty(&displaced))
		return NULL;
	struct name *oldest = LIST_ITEM(displaced.previous, struct name, by_serial);
	return is_later(oldest->serial, serial) ? NULL : oldest;
}

int names_keep_directory(struct node *directory)
{
	int is_needed = 0;
	LIST_EACH (link, &directory->children) {
		struct name *name = LIST_ITEM(link, struct name, by_parent);
		if (name->node == NULL)
			continue;
		if (!name->is_displaced && S_ISDIR(name->node->identity.type) && node_name(name->node) != name)
			name_displace(name);
		if (name->is_displaced)
			is_needed = 1;
	}
	return is_needed;
}

struct name *name_set(struct node *parent, const char *text, struct node *node, enum lease lease)
{
	struct name *earlier = name_find_displaced(parent, text);
	if (earlier != NULL)
		earlier->is_superseded = 1;
	name_drop(name_find(parent, text));
	unsigned *count = node == NULL ? &missing_count : &present_count;
	if (*count >= (node == NULL ? MAX_MISSING : MAX_PRESENT))
		return NULL;
	++*count;
	size_t bytes = strlen(text) + 1;
	struct name *name = allocate(sizeof *name + bytes);
	name->parent = parent;
	name->node = node;
	name->lease = (uint8_t)lease;
	memcpy(name->text, text, bytes);
	list_add(bucket_of(parent, text), &name->by_text);
	list_add(&parent->children, &name->by_parent);
	if (node != NULL) {
		list_add(&node->names, &name->by_node);
		node_touch(node);
	}
	return name;
}

void names_drop_all(struct node *node)
{
	LIST_EACH (link, &node->names) {
		struct name *name = LIST_ITEM(link, struct name, by_node);
		if (name->is_displaced) {
			list_remove(link);
			name->node = NULL;
		} else {
			name_drop(name);
		}
	}
	LIST_EACH (link, &node->children)
		name_drop(LIST_ITEM(link, struct name, by_parent));
}
