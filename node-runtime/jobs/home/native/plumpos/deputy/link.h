/* The deputy's connection to its job through the relay, which is retried until it reaches the job. */
#ifndef PLUMPOS_LINK_H
#define PLUMPOS_LINK_H

#include "native/stream.h"
#include "ask.h"

struct link {
	struct stream stream; /* fd is -1 while disconnected */
	int answered;         /* the relay has accepted; the job stream follows */
	long long retry_at;      /* monotonic ms of the next attempt */
	long delay_ms;
	size_t length;
	char line[512];
};

/* Connects if there is no connection and the retry time has come. */
void link_connect(struct link *link, const struct job *job);

/* Closes the connection and schedules a retry with exponential backoff. */
void link_drop(struct link *link);

/*
 * Reads the relay's answer. Returns 1 once the job stream begins, and 0 before that. If the relay reports that the job
 * is over, prints the reason and returns the negated exit status.
 */
int link_answer(struct link *link);

#endif
