/* Keeps the host's caches right. See "Caching" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "changes.h"

#include <errno.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "holders.h"
#include "names.h"
#include "native/clock.h"
#include "wire.h"

enum { UNTIL_INVALIDATED_S = 1 << 30, UNWATCHED_S = 1 };
/* A lease begins when its reply arrives, so a barrier checks the leases of a longer time than they last. */
enum { LEASE_MEMORY_MS = 30000, LOOKUP_RACE_MS = 1000 };
enum { NO_CONTENTS, OUTDATED_CONTENTS, FIRST_EPOCH };
enum { NAME_EVENTS = IN_CREATE | IN_DELETE | IN_MOVE };

/* A write through a mapping at home causes no event, so the contents of the user's files last only until a barrier. */
static uint32_t epoch = FIRST_EPOCH;
/* The nodes whose attributes or names the host caches although their changes are not reported. */
static struct list leased;

static uint64_t stamp_of(const struct fuse_attr *attributes)
{
	uint64_t parts[] = { attributes->size, attributes->mtime, attributes->mtimensec, attributes->ctime,
		             attributes->ctimensec },
		 stamp = 0;
	for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
		stamp = (stamp ^ parts[i]) * 0x100000001b3ULL;
	return stamp;
}

static uint8_t rights_of(const struct node *node, const struct fuse_attr *attributes)
{
	uint8_t rights = RIGHT_KNOWN;
	for (int bit = X_OK; bit <= R_OK; bit *= 2)
		rights |= access(FD_PATH(node->fd), bit) == 0 ? bit : 0;
	const struct name *name = node_name(node);
	int is_in_system = S_ISDIR(attributes->mode) || (name != NULL && name->parent->is_system);
	return rights | (attributes->uid == 0 && !(rights & W_OK) && is_in_system ? RIGHT_SYSTEM : 0);
}

int changes_describe(struct node *node, struct fuse_attr *attributes)
{
	struct file_state state;
	if (node_fd(node) < 0 || file_state_at(node->fd, "", &state) < 0)
		return -1;
	*attributes = state.attributes;
	attributes->ino ^= node_inode_mask(node);
	node->stamp = stamp_of(attributes);
	node->rights = node->is_watched ? rights_of(node, attributes) : 0;
	node->is_system = (node->rights & RIGHT_SYSTEM) != 0;
	return 0;
}

uint64_t changes_lease(struct node *node, const struct node *directory)
{
	if ((directory == NULL ? node : directory)->is_watched)
		return UNTIL_INVALIDATED_S;
	node->leased_at = monotonic_ms();
	list_add(&leased, &node->by_lease);
	return UNWATCHED_S;
}

static uint8_t known_rights(const struct node *node)
{
	return node->rights | (list_is_empty(&node->lock_holders) ? 0 : RIGHT_LOCKED);
}

uint8_t changes_grant(struct node *node)
{
	node->is_cached = 1;
	return known_rights(node);
}

/* Only the first invalidation of a name or its node can overtake the lookup, and none after a request for the node. */
static uint8_t race_flag(long long *looked_up_at)
{
	int may_race = *looked_up_at != 0 && time_until(*looked_up_at + LOOKUP_RACE_MS) > 0;
	*looked_up_at = 0;
	return may_race ? FLAG_MAY_RACE : 0;
}

void changes_invalidate(struct node *node)
{
	struct {
		struct fuse_out_header head;
		struct fuse_notify_inval_inode_out body;
	} out = { { sizeof out, FUSE_NOTIFY_INVAL_INODE, 0 }, { .ino = node_id(node) } };
	node->rights = 0;
	node->content_epoch = NO_CONTENTS;
	node->is_cached = node->is_invalidation_due = 0;
	struct frame frame = { .type = FRAME_INVALIDATE, .volume = node->volume, .node = node->slot };
	frame.rights = known_rights(node);
	frame.flags = race_flag(&node->looked_up_at);
	wire_send(frame, &out, sizeof out, NULL, 0);
}

/*
 * Nobody else changes the shared memory of a database that the host has to itself. An invalidation would even do harm:
 * the kernel does not store the size from an fstat that one overtakes, and a mapping beyond its old size gives SIGBUS.
 */
static void invalidate_node(struct node *node)
{
	if (holders_have_database(node)) {
		node->is_invalidation_due = 1;
		return;
	}
	if (node->is_cached)
		changes_invalidate(node);
	node->rights = 0;
	node->content_epoch = NO_CONTENTS;
}

void changes_invalidate_name(struct node *directory, const char *text)
{
	size_t length = strlen(text);
	struct name *name = name_find(directory, text);
	struct {
		struct fuse_out_header head;
		struct fuse_notify_inval_entry_out body;
	} out = { { (uint32_t)(sizeof out + length + 1), FUSE_NOTIFY_INVAL_ENTRY, 0 },
		  { .parent = node_id(directory), .namelen = (uint32_t)length } };
	struct frame frame = { .type = FRAME_INVALIDATE, .volume = directory->volume };
	frame.flags = name == NULL ? 0 : race_flag(&name->looked_up_at);
	wire_send(frame, &out, sizeof out, text, length + 1);
	if (name != NULL && name->node != NULL) {
		name->node->is_displaced = 1;
		name->node->looked_up_at = 0;
	}
	name_drop(name);
}

/* An invalidation also detaches the mounts on the name, so only a name that has really changed gets one. */
static void check_name(struct name *name)
{
	struct file_state state;
	int directory = node_fd(name->parent);
	int exists = directory >= 0 && file_state_at(directory, name->text, &state) == 0;
	if (name->node == NULL ? exists || errno != ENOENT : !exists || !node_matches(name->node, &state))
		changes_invalidate_name(name->parent, name->text);
}

void changes_check_names(struct node *node)
{
	LIST_EACH (link, &node->names) {
		struct name *name = LIST_ITEM(link, struct name, by_node);
		if (!name->parent->is_watched)
			check_name(name);
	}
}

static void check_children(struct node *directory)
{
	LIST_EACH (link, &directory->children)
		check_name(LIST_ITEM(link, struct name, by_parent));
}

void changes_check(struct node *node, int drops_contents)
{
	struct file_state state;
	int is_same = node_fd(node) >= 0 && file_state_at(node->fd, "", &state) == 0 &&
	              stamp_of(&state.attributes) == node->stamp;
	if (!is_same || (drops_contents && node->content_epoch != NO_CONTENTS))
		invalidate_node(node);
}

static void apply(const struct inotify_event *event, struct node *node, struct node *own)
{
	struct name *name = event->len == 0 ? NULL : name_find(node, event->name);
	if (name != NULL && (event->mask & NAME_EVENTS))
		check_name(name);
	else if (name != NULL && name->node != NULL && name->node->watch < 0)
		invalidate_node(name->node);
	if (event->len > 0 && !(event->mask & NAME_EVENTS))
		return;
	/* The event may also stand for a change at home in the same moment, so the contents do not outlast an open. */
	if (node == own)
		node->content_epoch = OUTDATED_CONTENTS;
	else
		invalidate_node(node);
	/* The host's kernel does not check permissions on its way through cached names. */
	int is_mode_of_directory = event->len == 0 && (event->mask & IN_ATTRIB) && S_ISDIR(node->identity.type);
	if (is_mode_of_directory && (node_fd(node) < 0 || access(FD_PATH(node->fd), X_OK) < 0))
		check_children(node);
}

static void recover_from_overflow(void)
{
	for (uint32_t slot = 0; slot < MAX_NODES; slot++)
		if (nodes[slot] != NULL) {
			invalidate_node(nodes[slot]);
			check_children(nodes[slot]);
		}
}

void changes_read(struct node *own)
{
	static uint64_t buffer[8192];
	for (ssize_t length; (length = read(nodes_inotify, buffer, sizeof buffer)) > 0;)
		for (const char *at = (char *)buffer; at < (char *)buffer + length;) {
			const struct inotify_event *event = (const void *)at;
			at += sizeof *event + event->len;
			if (event->mask & IN_Q_OVERFLOW)
				recover_from_overflow();
			LIST_EACH (link, nodes_near_watch(event->wd))
				if (LIST_ITEM(link, struct node, by_watch)->watch == event->wd)
					apply(event, LIST_ITEM(link, struct node, by_watch), own);
		}
}

void changes_note_contents(struct node *node)
{
	node->is_cached = 1;
	if (node->content_epoch == NO_CONTENTS)
		node->content_epoch = epoch;
}

int changes_keep_contents(struct node *node)
{
	if (node->is_watched && (node->is_system || node->content_epoch == epoch))
		return 1;
	node->content_epoch = NO_CONTENTS;
	return 0;
}

void changes_barrier(void)
{
	epoch = epoch == UINT32_MAX ? FIRST_EPOCH : epoch + 1;
	LIST_EACH (link, &leased) {
		struct node *node = LIST_ITEM(link, struct node, by_lease);
		if (time_until(node->leased_at + LEASE_MEMORY_MS) == 0) {
			list_remove(link);
			continue;
		}
		changes_check_names(node);
		if (!node->is_watched)
			invalidate_node(node);
	}
}

void changes_trim(void)
{
	/* A kernel with much memory would never forget a file. Jobs have mounts only on directories and system files.
	 */
	for (struct node *node; (node = nodes_close_one()) != NULL;) {
		struct name *name = node_name(node);
		if (node_count > MAX_NODES / 4 && !node->is_precious && !node->is_system && name != NULL)
			changes_invalidate_name(name->parent, name->text);
	}
}
