/*
 * Learns from fanotify which code a job is about to load, before any of it runs. A process of its own answers the
 * kernel, and asks the guard to trace a thread only if the code needs that.
 */
#ifndef GUARD_OPENS_H
#define GUARD_OPENS_H

#include <signal.h>

#include "code.h"

/* The value of this signal is a thread's ID with some of the flags below. The guard answers with SIGUSR1. */
#define LOAD_SIGNAL SIGRTMIN

enum {
	TID_BITS = (1 << 23) - 1,
	/* All code of its process needs a check. */
	LOADS_PROGRAM = 1 << 23,
	/* The thread is in an exec. Otherwise it opens a library. */
	LOADS_IN_EXEC = 1 << 24,
	LOADS_MATH = 1 << 26,
	/* The file uses LZCNT, and does not ask the CPU. */
	LOADS_LZCNT = 1 << 25,
};

/* The value of the SIGSTOP that keeps a program from running if the guard cannot attach during its exec. */
enum { OWN_STOP = 0x706c756d, EXEC_WAIT_MS = 20 };

/* These need root. The first fails on a kernel without fanotify, and the second watches the mounts of a process. */
void opens_start(void);
void opens_watch(pid_t pid);

/* Without a guard, the kernel allows every open. The job's pid 1 therefore gets SIGIO if the guard dies, or none for 0.
 */
void opens_end_job_with_guard(pid_t init);

/* Starts the process that answers. It dies with the caller. */
void opens_serve(void);
extern pid_t opens_server;

/* The traits after which a scan for this host can end. */
uint64_t opens_enough(void);

/* Whether the code is a static program whose libm would choose other variants here than where the job has started. */
int has_other_math(const struct code *code);

#endif
