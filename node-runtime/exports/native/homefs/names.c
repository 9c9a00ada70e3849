/* The names that the host's kernel may have cached. */
#include "names.h"

#include <stdlib.h>
#include <string.h>

#include "process.h"

/* The kernel never tells when it forgets a missing name, so only their number bounds them. */
enum { BUCKETS = 1 << 14, MAX_MISSING = 1 << 16, MAX_PRESENT = MAX_NODES };

static struct list by_text[BUCKETS];
static unsigned missing_count, present_count;

static struct list *bucket_of(const struct node *parent, const char *text)
{
	uint32_t hash = parent->slot;
	for (; *text != 0; text++)
		hash = (hash ^ (unsigned char)*text) * 16777619;
	return &by_text[(hash ^ hash >> 16) % BUCKETS];
}

struct name *name_find(const struct node *parent, const char *text)
{
	LIST_EACH (link, bucket_of(parent, text)) {
		struct name *name = LIST_ITEM(link, struct name, by_text);
		if (name->parent == parent && strcmp(name->text, text) == 0)
			return name;
	}
	return NULL;
}

void name_drop(struct name *name)
{
	if (name == NULL)
		return;
	list_remove(&name->by_text);
	list_remove(&name->by_parent);
	list_remove(&name->by_node);
	--*(name->node == NULL ? &missing_count : &present_count);
	if (name->node != NULL)
		node_touch(name->node);
	free(name);
}

struct name *name_set(struct node *parent, const char *text, struct node *node)
{
	name_drop(name_find(parent, text));
	unsigned *count = node == NULL ? &missing_count : &present_count;
	if (*count >= (node == NULL ? MAX_MISSING : MAX_PRESENT))
		return NULL;
	++*count;
	size_t bytes = strlen(text) + 1;
	struct name *name = allocate(sizeof *name + bytes);
	name->parent = parent;
	name->node = node;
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
	LIST_EACH (link, &node->names)
		name_drop(LIST_ITEM(link, struct name, by_node));
	LIST_EACH (link, &node->children)
		name_drop(LIST_ITEM(link, struct name, by_parent));
}

struct name *node_name(const struct node *node)
{
	return list_is_empty(&node->names) ? NULL : LIST_ITEM(node->names.next, struct name, by_node);
}
