/* The inotify watches of the nodes. They only make the host's caches last longer. */
#define _GNU_SOURCE
#include "watches.h"

#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../volumes.h"
#include "watch-budget.h"

enum { BUCKETS = 1 << 14 };

int watches_fd = -1, watches_budget_fd = -1;

/* A directory is always more recently used than the files in it, so it loses its watch after them. */
static struct list by_watch[BUCKETS], by_use;
static unsigned count;

void watches_start(void)
{
	if ((watches_budget_fd = budget_join()) >= 0 && (watches_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) >= 0)
		budget_review();
}

void watches_stop(void)
{
	while (count > 0)
		watches_remove(LIST_ITEM(by_use.next, struct node, by_watch_use));
	close(watches_fd);
	watches_fd = watches_budget_fd = -1;
	budget_leave();
}

struct list *watches_near(int watch)
{
	return &by_watch[(unsigned)watch % BUCKETS];
}

/* A file that is in two volumes has two nodes with one watch. */
void watches_remove(struct node *node)
{
	int watch = node->watch;
	if (watch < 0)
		return;
	node->watch = -1;
	list_remove(&node->by_watch);
	list_remove(&node->by_watch_use);
	count--;
	LIST_EACH (link, watches_near(watch))
		if (LIST_ITEM(link, struct node, by_watch)->watch == watch)
			return;
	inotify_rm_watch(watches_fd, watch);
}

static int has_contents(const struct node *node)
{
	return S_ISDIR(node->identity.type) || S_ISREG(node->identity.type);
}

int watches_can_add(struct node *node)
{
	return has_contents(node) && volumes[node->volume].is_local && node_fd(node) >= 0;
}

/* A change of only the mtime counts as IN_MODIFY. For a directory, that also reports each write to a file in it. */
int watches_add(struct node *node)
{
	uint32_t events =
		S_ISDIR(node->identity.type) ? IN_CREATE | IN_DELETE | IN_MOVE | IN_MOVE_SELF : IN_CLOSE_WRITE;
	if ((node->watch = inotify_add_watch(watches_fd, FD_PATH(node->fd), events | IN_ATTRIB | IN_MODIFY)) < 0)
		return -1;
	list_add(watches_near(node->watch), &node->by_watch);
	count++;
	return 0;
}

void watches_touch(struct node *node)
{
	list_add(&by_use, &node->by_watch_use);
}

struct node *watches_oldest(void)
{
	return count == 0 ? NULL : LIST_ITEM(by_use.previous, struct node, by_watch_use);
}

unsigned watches_count(void)
{
	return count;
}

int watches_cover(const struct node *node)
{
	const struct name *name = has_contents(node) ? NULL : node_name(node);
	return (name == NULL ? node : name->parent)->watch >= 0;
}
