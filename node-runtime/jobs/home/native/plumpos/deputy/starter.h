/* The process that waits for a detached job to start, and then prints its pid. */
#ifndef PLUMPOS_STARTER_H
#define PLUMPOS_STARTER_H

#include "../io/local.h"

/* `fd` is -1 if there is no such process, or once it has been notified. */
struct starter {
	int fd;
	struct local *local;
};

/*
 * Forks the daemon for --detach, because its pid is the one to print. Returns only in the daemon, with the descriptor
 * for starter_notify. The parent exits with `default_status` if the daemon reports none.
 */
int starter_detach(unsigned char default_status);

/* Makes the starter print the pid if the status is 0, and otherwise exit with it. */
void starter_notify(int fd, int status);

/* Lets the starter in `context` print the pid, because the job runs or has its place in the queue. */
void starter_release(void *context);

#endif
