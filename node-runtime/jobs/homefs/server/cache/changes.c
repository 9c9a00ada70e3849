/* Finds what has changed at home, and invalidates it on the host. See "Caching" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "changes.h"
#include "../volumes.h"

#include <errno.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "follow.h"
#include "host-cache.h"
#include "invalidations.h"
#include "native/clock.h"
#include "other-writers.h"
#include "programs.h"
#include "rechecks.h"
#include "watches.h"

/* A lease begins when its reply arrives, so a barrier checks the leases of a longer time than they last. */
enum { LEASE_MEMORY_MS = 30000 };
enum { NAME_EVENTS = IN_CREATE | IN_DELETE | IN_MOVE };

int host_can_expire;

static struct list unsure;

void changes_check_at_barrier(struct node *node)
{
	node->leased_at = monotonic_ms();
	list_add(&unsure, &node->by_lease);
}

static void note_change(struct node *node, enum extent_of_change extent)
{
	int drops = extent == WITH_CONTENTS && cache_has_contents(node);
	if (programs_is_retired(node))
		return;
	cache_on_home_change(node);
	if (node->cache->is_cached || drops)
		invalidate_node(node, drops ? WITH_CONTENTS : ATTRIBUTES_ONLY);
}

/* An invalidation also detaches the mounts on the name, so only a name that has really changed gets one. */
void changes_check_name(struct name *name)
{
	struct file_state state;
	struct node *directory = name->parent, *node = name->node;
	if (name->is_displaced)
		return;
	errno = ENOENT;
	int exists = !directory->is_covered && node_fd(directory) >= 0 &&
	             file_state_at(directory->fd, name->text, &state) == 0;
	if (node == NULL ? !exists && errno == ENOENT && !directory->is_covered : exists && node_matches(node, &state))
		return;
	if (node != NULL)
		follow_node(name);
	invalidate_name(directory, name->text);
	if (node != NULL && exists && S_ISDIR(state.identity.type))
		follow_name(name);
}

void changes_check_children(struct node *directory)
{
	LIST_EACH (link, &directory->children)
		changes_check_name(LIST_ITEM(link, struct name, by_parent));
}

/* The host's kernel does not check permissions on its way through cached names. */
static void check_search_permission(struct node *directory)
{
	if (node_fd(directory) < 0 || access(FD_PATH(directory->fd), X_OK) < 0)
		return changes_check_children(directory);
	LIST_EACH (link, &directory->children)
		if (LIST_ITEM(link, struct name, by_parent)->node != NULL)
			follow_lost(LIST_ITEM(link, struct name, by_parent)->node);
}

static void apply(const struct inotify_event *event, struct node *node, struct node *own)
{
	struct name *name = event->len == 0 ? NULL : name_find(node, event->name);
	if (name != NULL && (event->mask & NAME_EVENTS))
		changes_check_name(name);
	else if (name != NULL && name->node != NULL && name->node->watch < 0 && name->node != own)
		note_change(name->node, ATTRIBUTES_ONLY);
	if (event->len > 0 && !(event->mask & NAME_EVENTS))
		return;
	if ((event->mask & IN_MODIFY) && node != own)
		programs_overwrite(node);
	else if (event->mask & (IN_ATTRIB | IN_MODIFY))
		programs_touch(node);
	/* The host's own event may also stand for a change at home in the same moment. */
	if (node == own) {
		cache_on_own_event(node);
		if (event->mask & IN_MODIFY)
			rechecks_add_after_own_write(node);
		changes_check_at_barrier(node);
	} else {
		note_change(node, (event->mask & ~IN_ISDIR) == IN_ATTRIB ? ATTRIBUTES_ONLY : WITH_CONTENTS);
	}
	int is_mode_of_directory = event->len == 0 && (event->mask & IN_ATTRIB) && S_ISDIR(node->identity.type);
	if (is_mode_of_directory)
		check_search_permission(node);
	if (event->mask & IN_MOVE_SELF)
		follow_lost(node);
}

static void recover_from_overflow(void)
{
	struct file_state state;
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot)) {
		if (node->program != NULL && node_state(node, &state) == 0 && programs_check(node, &state.attributes))
			continue;
		note_change(node, node->program == NULL ? WITH_CONTENTS : ATTRIBUTES_ONLY);
		changes_check_children(node);
	}
}

/* Events of the `own` node with no other bits than `own_events` are the host's. */
static void read_events(struct node *own, uint32_t own_events)
{
	static uint64_t buffer[8192];
	for (ssize_t length; watches_fd >= 0 && (length = read(watches_fd, buffer, sizeof buffer)) > 0;)
		for (const char *at = (char *)buffer; at < (char *)buffer + length;) {
			const struct inotify_event *event = (const void *)at;
			at += sizeof *event + event->len;
			if (event->mask & IN_Q_OVERFLOW)
				recover_from_overflow();
			LIST_EACH (link, watches_near(event->wd))
				if (LIST_ITEM(link, struct node, by_watch)->watch == event->wd)
					apply(event, LIST_ITEM(link, struct node, by_watch),
					      event->mask & ~own_events ? NULL : own);
		}
}

void changes_read(struct node *own)
{
	read_events(own, UINT32_MAX);
}

void changes_read_close(struct node *node)
{
	read_events(node, IN_CLOSE_WRITE);
}

static void drop_contents(struct node *node)
{
	if (node->program == NULL)
		note_change(node, WITH_CONTENTS);
}

int changes_check_open_files(void)
{
	return rechecks_run(drop_contents);
}

void changes_read_other_writers(void)
{
	other_writers_read(drop_contents);
}

void changes_gain_watch(struct node *node)
{
	cache_on_watch_gained(node);
	changes_check_children(node);
	if (node->cache->stamp != 0)
		changes_check_at_barrier(node);
}

/* The host keeps the contents. Its next open or description of the node shows whether they still hold. */
void changes_lose_watch(struct node *node)
{
	cache_on_watch_lost(node);
	invalidate_node(node, ATTRIBUTES_ONLY);
	LIST_EACH (link, &node->children) {
		struct name *name = LIST_ITEM(link, struct name, by_parent);
		if (name->is_displaced || name->lease != LEASE_LONG)
			continue;
		if (host_can_expire)
			expire_name(name);
		else
			cache_on_name_unwatched(node);
	}
	if (node->cache->has_unwatched_names || node->handle_count > 0)
		changes_check_at_barrier(node);
}

static void check_unsure(struct node *node)
{
	struct file_state state;
	LIST_EACH (link, &node->names)
		if (LIST_ITEM(link, struct name, by_node)->parent->watch < 0)
			changes_check_name(LIST_ITEM(link, struct name, by_node));
	if (node_state(node, &state) < 0)
		return note_change(node, WITH_CONTENTS);
	if (programs_check(node, &state.attributes))
		return;
	follow_lost(node);
	uint64_t stamp = stamp_of(&state.attributes);
	/* A stamp proves nothing if it is recent, or if it is from a file system such as FAT. */
	const struct volume *volume = &volumes[node->volume];
	int is_foreign = volume->is_local && !volume->has_reliable_times;
	int is_recent = is_foreign || !is_older((int64_t)state.attributes.ctime, TIMESTAMP_STEP_S);
	if (node->cache->has_unwatched_names && stamp != node->cache->names_stamp) {
		changes_check_children(node);
		cache_on_names_checked(node, is_recent ? 0 : stamp);
	}
	/* The next open checks the contents. A file that is open already may be read without one. */
	int is_changed = stamp != node->cache->stamp || is_foreign || (node->watch < 0 && is_recent);
	if (is_changed || (node->cache->is_outdated && node->handle_count > 0))
		note_change(node, node->handle_count > 0 && node->program == NULL ? WITH_CONTENTS : ATTRIBUTES_ONLY);
}

void changes_check_unsure(int only_installed)
{
	LIST_EACH (link, &unsure) {
		struct node *node = LIST_ITEM(link, struct node, by_lease);
		if (only_installed && node->installed_place == NOT_INSTALLED)
			continue;
		const struct name *name = node_name(node);
		int is_watched = watches_cover(node) && (name == NULL || name->parent->watch >= 0);
		int is_expired =
			time_until(node->leased_at + LEASE_MEMORY_MS) == 0 && !node->cache->has_unwatched_names;
		if (is_watched || !is_expired || node->watch >= 0)
			check_unsure(node);
		if (is_watched || is_expired)
			list_remove(link);
	}
}
