/*
 * Which pages each host of a user keeps. Her servers share this table in a file that only root can open. Each server
 * writes only its own host's record and takes no lock, because any of them can be stopped or killed. A reader may
 * therefore get a torn entry, which only makes a fetch miss.
 */
#ifndef HOMEFS_BLOCK_TABLE_H
#define HOMEFS_BLOCK_TABLE_H

#include "../../blocks.h"

enum { MAX_HOLDERS = 256 };

struct held_slot {
	/* It stands for one part of one version of a file, and is 0 in a free slot. */
	uint64_t tag;
	/* One bit for each page, and the last FRAME_BLOCK that has added some. */
	uint64_t pages, serial;
	/* The next slot in the same bucket. Here and in the buckets, slots count from 1. */
	uint32_t next, padding;
};

struct holder_record {
	/* A random number for each time that the host is woken, or 0 while it serves nothing. */
	uint64_t id;
	struct in6_addr address;
	struct block_store store;
	struct block_role role;
	uint16_t buckets[MAX_SLOTS];
	struct held_slot slots[MAX_SLOTS];
};

/* Call it as root. Returns whether there is a table. */
int table_open(const char *path);

/* Publishes an empty record for this server's host, if the table has room. */
void table_publish(const struct in6_addr *address, const struct block_store *store, const struct block_role *role);
void table_withdraw(void);

/* Notes that the own host gets these pages, and returns their slot. The oldest slot is reused. */
uint32_t table_add(uint64_t tag, uint64_t pages, uint64_t serial);

/* Returns the record of another host that serves blocks, or NULL. `index` is below table_size. */
const struct holder_record *table_holder(unsigned index);
unsigned table_size(void);

/* Whether the server of that record still exists. This takes a system call. */
int table_is_live(unsigned index);

/* Returns NULL if the host has no page of that tag. */
const struct held_slot *table_find(const struct holder_record *record, uint64_t tag);

#endif
