/* What the agent asks of `guard`. It sends this on stdin in the format of records.h. */
#ifndef GUARD_REQUEST_H
#define GUARD_REQUEST_H

#include <stdint.h>
#include <sys/types.h>

#include "native/records.h"

enum { MAX_THREADS = 1 << 16, MAX_PROCESSES = 8192, MAX_LEAVES = 16, LEAF_WORDS = 4 };

/* CPUID bits, by glibc's own leaf index. */
struct feature_change {
	uint32_t removed[MAX_LEAVES][LEAF_WORDS], added[MAX_LEAVES][LEAF_WORDS];
};

struct request {
	char *processes; /* the file that lists the job's processes: cgroup.procs */
	char *state;     /* the file in which the guard tells the agent what has happened (state.h) */
	char *cache;     /* the file with the results of scans */
	char *socket;    /* where a new job's program asks for its guard */
	uid_t uid;
	gid_t gid;

	/* This host. */
	uint64_t watched; /* what it lacks of home, and the math libraries that would choose other variants here */
	int is_strict;    /* the job has seen CPU features that it lacks */
	struct feature_change for_math;

	/* The target of a migration. */
	uint64_t forbidden; /* the traits that no code may have there */
	uint32_t xsave_mask, xsave_bytes;
	int has_xsavec;
	struct feature_change for_libc;
	int lowers; /* `for_libc` is not empty */

	struct records registers; /* the records after `registers=` */
};

extern struct request request;

/* Returns 0 or -1. */
int request_read(void);

/* Calls `visit`, unless it is NULL, for each process of the job. Returns their number. */
int each_process(void (*visit)(pid_t pid));

int is_in_job(pid_t process);

/*
 * Gives up root for the job's user, or exits. The threads that are traced by then stay traced.
 * @param attaches whether it keeps CAP_SYS_PTRACE, which Yama can demand, and CAP_DAC_OVERRIDE, for the files in /proc
 * of a process that is not dumpable. It must then parse no file of the job.
 */
void become_user(int attaches);

/* Returns 0 in a child that has no capability, or the child's PID. The child dies with its parent. */
pid_t fork_unprivileged(void);

/* Returns zeroed memory that later children share, or exits. */
void *shared_memory(size_t bytes);

/* Prints the text, and exits with status 1. The kernel then kills every thread that is still traced. */
_Noreturn void fail(const char *what);

#endif
