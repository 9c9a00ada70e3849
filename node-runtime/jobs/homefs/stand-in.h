/* The program of a stand-in: an idle process with the PID of a process in another PID namespace. */
#ifndef HOMEFS_STAND_IN_H
#define HOMEFS_STAND_IN_H

#include "protocol.h"

/*
 * A stand-in reads orders from the first of these pipes, and lives while somebody has that open for writing. To the
 * second it writes a byte for each signal that it gets. Root finds them in /proc/PID/fd.
 */
enum { FD_ORDERS = 770, FD_SIGNALS };

/* This bit of the byte marks a signal that the user has sent from outside the stand-in's PID namespace. */
enum { FROM_OUTSIDE = 0x80 };

struct stand_in_order {
	/* An empty name keeps the title as it is. */
	struct process_title title;
	/* It answers with a 0, after the signals that it has got so far. */
	uint32_t wants_answer;
};

/* Closes all other descriptors. It does that last, so their end shows that the pipes exist. */
void stand_in_open_pipes(void);

_Noreturn void stand_in_run(void);

#endif
