/* Counts what a user's hosts cost home's link. Her servers add to one file, which the agent reads. */
#ifndef HOMEFS_TRAFFIC_H
#define HOMEFS_TRAFFIC_H

#include "request.h"

/* Call it as root. Without this call, nothing is counted. */
void traffic_open(const char *path);

/* For each request. */
void traffic_note_request(const struct request *request);

/* For an open for reading that a declaration of installed software would have saved. */
void traffic_note_open(const struct node *node);

/* Call it in each turn of the event loop. `connection` may be -1. */
void traffic_update(int connection);

#endif
