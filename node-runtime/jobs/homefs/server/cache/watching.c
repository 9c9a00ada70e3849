/* Gives the watches to the most recently used nodes, and updates the host when a node gains or loses one. */
#include "watching.h"

#include "changes.h"
#include "watches.h"

enum { MAX_DEPTH = 256 };

static uint32_t request_number = 1;

static int evict_one(void)
{
	struct node *node = watches_oldest();
	if (node == NULL || node->used_in == request_number)
		return 0;
	watches_remove(node);
	changes_lose_watch(node);
	return 1;
}

void watching_begin_request(void)
{
	request_number++;
}

static void add(struct node *node)
{
	if (!watches_can_add(node))
		return;
	if (!watches_have_room() && !evict_one())
		return;
	if (watches_add(node) == 0)
		changes_gain_watch(node);
}

void watching_use(struct node *node)
{
	for (int depth = 0; watches_fd >= 0 && node != NULL && depth < MAX_DEPTH; depth++) {
		node->used_in = request_number;
		if (node->watch < 0)
			add(node);
		if (node->watch >= 0)
			watches_touch(node);
		const struct name *name = node_name(node);
		node = name == NULL ? NULL : name->parent;
	}
}
