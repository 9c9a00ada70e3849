/* The files that the host's kernel knows. Each is held by an O_PATH descriptor, or is found again by its name. */
#ifndef HOMEFS_NODES_H
#define HOMEFS_NODES_H

#include "file-state.h"
#include "list.h"

struct node {
	uint32_t slot;
	uint8_t volume;
	/* See enum right. It is 0 after a change. */
	uint8_t rights;
	/* It had RIGHT_SYSTEM when it was last described. */
	uint8_t is_system;
	/* Its changes are reported, by its own watch or by that of its directory. */
	uint8_t is_watched;
	/* The host may have cached something of it since its last invalidation. */
	uint8_t is_cached;
	/* It has lost a name at home, by which the host may still reach it. */
	uint8_t is_displaced;
	/* It may be in use without a handle, as a working directory or a system file is, so it stays open longer. */
	uint8_t is_precious;
	/* The value of `is_precious` when it was put into a list by `by_use`. */
	uint8_t closable_kind;
	/* An invalidation waits for the host to release the node's database. */
	uint8_t is_invalidation_due;
	int fd, watch;
	/* The handles and lock holders that use it. */
	unsigned handle_count;
	/* The epoch (changes.c) in which the host began to cache its contents, or 0. */
	uint32_t content_epoch;
	uint64_t generation, lookups;
	struct identity identity;
	/* A digest of the size and the times that the host last got. */
	uint64_t stamp;
	/* `looked_up_at` is 0 once the host's kernel is known to have the node. */
	long long looked_up_at, leased_at;
	/* Its names with the newest first, the names in it, and the host's locks on it. */
	struct list names, children, lock_holders;
	struct list by_identity, by_watch, by_use, by_lease;
};

extern int nodes_inotify;
/* Indexed by node_slot. */
extern struct node *nodes[MAX_NODES];
extern unsigned node_count;

void nodes_start(int watches);
void nodes_add_root(unsigned volume, int fd, int reports_changes);

/* Returns NULL for an id that this volume does not have. */
struct node *node_at(unsigned volume, uint64_t id);

uint64_t node_id(const struct node *node);

/* Takes over an O_PATH descriptor of a file in `parent`, and counts a lookup of it. Returns NULL with errno. */
struct node *node_adopt(struct node *parent, int fd);

void node_forget(struct node *node, uint64_t lookups);

/* Returns its O_PATH descriptor, which stays open until nodes_close_one is called, or -1 with errno. */
int node_fd(struct node *node);

int node_matches(const struct node *node, const struct file_state *state);

/* Call it when the node has gained or lost a name or a handle. */
void node_touch(struct node *node);

/* Closes the descriptor that was used least recently if too many are open, and returns its node, or else NULL. */
struct node *nodes_close_one(void);

/* The list, by `by_watch`, that has the nodes of this inotify watch and some others. */
struct list *nodes_near_watch(int watch);

/* The subvolumes of btrfs repeat inode numbers, so those outside the volume's own get different high bits. */
uint64_t node_inode_mask(const struct node *node);

#endif
