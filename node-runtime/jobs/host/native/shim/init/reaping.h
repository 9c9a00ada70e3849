/* The state of a job's program, as pid 1 learns it from its children. */
#ifndef SHIM_REAPING_H
#define SHIM_REAPING_H

#include <stdint.h>
#include <sys/types.h>

struct program {
	pid_t pid;
	pid_t parent;        /* the stand-in for its parent (parent.h) while that lives, or 0 */
	uint64_t for_parent; /* the signals that the real parent has yet to get, with bit 0 for signal 1 */
	int is_parent_stopped;
	int exited, wait_status;
	int alone;              /* no task of the job is left */
	int is_idle;            /* it has succeeded, and its parent waits for a next one (next.h) */
	long resident_kb;       /* the highest of its processes that have exited, on any host */
	uint64_t parent_cpu_us; /* the time of the programs that its parent has reaped */
	int stopped;            /* the signal that stopped it, or 0 */
	long long changed;      /* when it last stopped, continued or exited, in monotonic ms */
};

/* Kills the stand-in for the parent, without reporting that as a signal of the job. */
void program_end_parent(const struct program *program);

/* Records a wait status of the program: it has exited, stopped or continued. */
void program_note_status(struct program *program, int status, long resident_kb);

/* Reaps children, and records whether the program has exited, stopped or continued. */
void program_collect(struct program *program);

#endif
