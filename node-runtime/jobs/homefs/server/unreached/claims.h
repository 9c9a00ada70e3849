/* The sockets and FIFOs that the host's jobs use. A claim ends with its job or its file. */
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
	/* Until then, the job's own old copy may have the file open at home. */
	long long quiet_until;
	/* It is called five times a second, and before a job's end. */
	void (*check)(struct claim *claim);
};

/* The claim that has the record of a file, which all servers of the user can read. Its job is 0 if there is none. */
struct claim_owner {
	uint32_t job, port;
};

extern struct list claims;

int claims_have_room(void);

/* Returns the job's earlier claim if there is one, and NULL if there is no room. */
struct claim *claim_add(uint32_t job, struct node *node, void (*check)(struct claim *claim));

/* Returns whether the claim has the record of its file now. */
int claim_take_record(struct claim *claim);

/* A job that has ended owns nothing. */
struct claim_owner claim_owner_of(const struct identity *identity);

int claims_are_alike(const struct claim *one, const struct claim *other);

/* Fails a job with the path of the claim's file. */
void claim_fail(const struct claim *claim, uint32_t job, const char *kind);

/* Returns the milliseconds until the next call, or -1. */
long claims_check_if_due(void);
void claims_check(void);

void claims_end(uint32_t job);

#endif
