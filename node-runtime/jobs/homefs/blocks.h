/*
 * What home and its hosts exchange so that hosts can pass blocks on. See docs/internals/link.md.
 *
 * A host keeps what it has read in a store of slots, each of which holds pages of one aligned part of a file. Home
 * chooses the slots, so it knows what each host has. A block is a run of pages in one slot, or in two.
 */
#ifndef HOMEFS_BLOCKS_H
#define HOMEFS_BLOCKS_H

#include <netinet/in.h>

#include "protocol.h"

enum { SLOT_BYTES = MAX_DATA, MAX_SLOTS = 4096, DIGEST_BYTES = 32 };
/* For how long a host does not ask a holder again that has failed. */
enum { SKIP_MS = 600000 };

/* `offset` counts from the start of the first slot, and is below SLOT_BYTES. */
struct block_place {
	uint32_t slots[2];
	uint32_t offset, length;
};

/* Lets one host fetch one block from one holder. Only that holder and home can make its `mac`. */
struct block_ticket {
	struct block_place place;
	/* The holder's FRAME_BLOCK that has last filled these slots. */
	uint64_t serial;
	/* The block's extents_hash. The holder sends nothing else, even if it has reused the slots. */
	uint64_t checksum;
	uint8_t mac[DIGEST_BYTES];
};

/* The holder sends one of these bytes for a ticket. BLOCK_WAIT can repeat, and the data follows BLOCK_FOUND. */
enum block_answer { BLOCK_FOUND = 1, BLOCK_MISSING, BLOCK_WAIT };

/* A holder that is itself still waiting for the block says so at this interval, at most this often. */
enum { BLOCK_WAIT_MS = 500, MAX_BLOCK_WAITS = 20 };

/* The payload of FRAME_WAKE. The key is all zeros unless the host is to keep blocks for others. */
struct block_role {
	uint8_t key[DIGEST_BYTES];
};

/* The payload of FRAME_STORE. `slot_count` is 0 if the host keeps no blocks. */
struct block_store {
	uint32_t slot_count, port;
};

/* An OPCODE_REREAD. */
struct reread_in {
	struct fuse_read_in read;
	uint64_t holder;
	/* The holder was silent or wrong. Otherwise it has only said that it lacks the block. */
	uint32_t is_fault, padding;
};

/* A FRAME_BLOCK has this, and then the data of the read without the part that the holder has. */
struct block_note {
	uint64_t serial, unique;
	/* Where the host keeps the whole reply. The length is that of the reply, even if the host has no store. */
	struct block_place place;
	/* The rest of the note is zeros if the frame has all data. The holder's part has the length in the ticket. */
	uint32_t held_start, holder_port;
	struct in6_addr holder_address;
	struct block_ticket ticket;
	uint8_t digest[DIGEST_BYTES];
	/* The host sends this if it does not get the part. */
	struct fuse_in_header head;
	struct reread_in reread;
};

/* Call it before the other functions and before any thread starts. It returns 0 on a 32-bit member, which lacks them.
 */
int blocks_start(void);

/* BLAKE2b. */
void block_digest(const void *data, size_t length, uint8_t digest[DIGEST_BYTES]);

void ticket_sign(struct block_ticket *ticket, const struct block_role *holder, const struct in6_addr *asker);
int ticket_is_signed(const struct block_ticket *ticket, const struct block_role *holder, const struct in6_addr *asker);

int role_has_key(const struct block_role *role);

#endif
