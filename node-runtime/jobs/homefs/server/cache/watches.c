/* The inotify watches of the nodes. They only make the host's caches last longer. */
#define _GNU_SOURCE
#include "watches.h"

#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../process.h"
#include "../volumes.h"
#include "other-writers.h"

enum { BUCKETS = 1 << 14, MAX_WATCHES = 1 << 16, REMOVALS_PER_READ = 256 };

int watches_fd = -1;

/* A directory is always more recently used than the files in it, so it loses its watch after them. */
static struct list by_watch[BUCKETS], by_use;
static unsigned count, max_count;
static int instance = -1;

/*
 * The kernel counts an instance and its watches for the effective user who has created it. Each server therefore uses
 * an id of its own, and takes nothing from the user's programs or from her other servers. If a container lacks that
 * id, the instance counts for root.
 */
void watches_open(unsigned port)
{
	uid_t own = geteuid();
	int has_changed = seteuid(FIRST_WATCHER_ID + port) == 0;
	instance = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	other_writers_open();
	if (has_changed && seteuid(own) < 0)
		die("cannot become the user %u again", (unsigned)own);
	unsigned quarter = read_setting("/proc/sys/fs/inotify/max_user_watches") / 4;
	max_count = quarter < MAX_WATCHES ? quarter : MAX_WATCHES;
	watches_start();
}

void watches_start(void)
{
	watches_fd = instance;
}

static void discard_events(void)
{
	char events[8192];
	while (read(instance, events, sizeof events) > 0)
		continue;
}

/* Each removal queues an event, and an overflow of the queue would cost the host its whole cache. */
void watches_stop(void)
{
	while (count > 0) {
		watches_remove(LIST_ITEM(by_use.next, struct node, by_watch_use));
		if (count % REMOVALS_PER_READ == 0)
			discard_events();
	}
	watches_fd = -1;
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

int watches_have_room(void)
{
	return count < max_count;
}

int watches_cover(const struct node *node)
{
	const struct name *name = has_contents(node) ? NULL : node_name(node);
	return (name == NULL ? node : name->parent)->watch >= 0;
}
