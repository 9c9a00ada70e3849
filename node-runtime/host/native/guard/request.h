/* What the agent asks of `guard`. It sends this on stdin in the format of records.h. */
#ifndef GUARD_REQUEST_H
#define GUARD_REQUEST_H

#include <stdint.h>
#include <sys/types.h>

#include "native/records.h"

enum { MAX_THREADS = 8192, MAX_LEAVES = 16, LEAF_WORDS = 4 };

struct request {
	char *processes; /* the file that lists the job's processes: cgroup.procs */
	char *state;     /* the file in which the guard tells the agent what has happened (state.h) */
	char *cache;     /* the file with the results of scans */
	char *socket;    /* where a new job's program asks for its guard */
	uid_t uid;
	gid_t gid;

	uint32_t watched; /* the traits that no code may have on this CPU */
	int is_strict;    /* the job has seen CPU features that this CPU lacks */

	/* The target of a migration. */
	uint32_t forbidden; /* the traits that no code may have there */
	uint32_t xsave_mask, xsave_bytes;
	int has_xsavec;
	uint32_t missing[MAX_LEAVES][LEAF_WORDS]; /* the CPUID bits that glibc must forget, by its own leaf index */
	int lowers;                               /* `missing` is not empty */
	int attempts;                             /* the job runs for a moment between two of them */

	struct records registers; /* the records after `registers=` */
};

extern struct request request;

/* Returns 0 or -1. */
int request_read(void);

/* Calls `visit` for each process of the job. */
void each_process(void (*visit)(pid_t pid));

/* Gives up root for the job's user, or exits. The threads that are traced by then stay traced. */
void become_user(void);

/* Prints the text, and exits with status 1. The kernel then kills every thread that is still traced. */
_Noreturn void fail(const char *what);

#endif
