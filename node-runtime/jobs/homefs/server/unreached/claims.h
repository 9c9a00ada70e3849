/* The sockets, FIFOs and lock files that the host's jobs use. A claim ends with its job or its file. */
#ifndef HOMEFS_CLAIMS_H
#define HOMEFS_CLAIMS_H

#include "../cache/nodes.h"

struct claim {
	struct list link;
	uint32_t job;
	uint8_t volume;
	struct identity identity;
	/* The file with O_PATH, what the server has open in the job's place or -1, and the locked record or -1. */
	int file, held, record;
	/* Root has restored the job here, perhaps only for a trial. */
	int is_restored;
	/* For a socket: a connection that its client has not closed or -1, and when it must have done so. */
	int client;
	long long client_deadline;
	/* For a lock file: the PID of its owner, or 0 once the job has given it up. */
	uint32_t owner;
	/* This is the last check. */
	int is_ending;
	/* It is called five times a second, and before a job's end. */
	void (*check)(struct claim *claim);
};

/* The claim that has the record of a file, which all servers of the user can read. Its job is 0 if there is none. */
struct claim_owner {
	/* The port is that of its server, or 0 once the job may be on another host. */
	uint32_t job, port;
};

extern struct list claims;

int claims_have_room(void);

/* Returns the job's earlier claim if there is one, and NULL if there is no room. */
struct claim *claim_add(uint32_t job, struct node *node, void (*check)(struct claim *claim));

/* Returns whether the claim has the record of its file now. */
int claim_take_record(struct claim *claim);

/* The job may just have ended. */
struct claim_owner claim_owner_of(const struct identity *identity);

/* Call it if another server has the record for the same job. */
void claim_note_move(const struct claim *claim);

int claims_are_alike(const struct claim *one, const struct claim *other);

/* Fails a job with the path of the claim's file. */
void claim_fail(const struct claim *claim, uint32_t job, const char *kind);

/* Returns the milliseconds until the next call, or -1. */
long claims_check_if_due(void);
void claims_check(void);

void claims_end(uint32_t job);

#endif
