/* The blocks that this host keeps for other hosts. The kernel takes their memory whenever it needs some. */
#ifndef HOMEFS_BLOCK_STORE_H
#define HOMEFS_BLOCK_STORE_H

#include "../../blocks.h"
#include "../../list.h"

/* A FRAME_BLOCK whose data is not in the store yet. */
struct awaited_block {
	struct list link;
	uint64_t serial;
	struct block_place place;
};

/* Reserves the addresses of the store, and returns its number of slots. A host with little memory has none. */
unsigned store_open(void);

/* Drops all blocks. Without a key in the role, the store keeps and serves none from now on. */
void store_reset(const struct block_role *role);

/* Each FRAME_BLOCK is announced in order, and is later finished with its data, or with NULL if there is none. */
void store_announce(struct awaited_block *block);
void store_finish(struct awaited_block *block, const void *data);

/* Lets the kernel take the blocks that are no longer new. Returns the milliseconds until the next call, or -1. */
long store_mark_old(void);

/* Any thread may call the following. */

int store_accepts(const struct block_ticket *ticket, const struct in6_addr *asker);

/* For an accepted ticket. It waits for at most BLOCK_WAIT_MS, and fills `data` for BLOCK_FOUND. */
enum block_answer store_read(const struct block_ticket *ticket, void *data);

#endif
