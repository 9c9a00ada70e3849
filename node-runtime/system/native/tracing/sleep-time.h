/* Finds out for how long a thread has been asleep, because the kernel does not tell the rest of most timeouts. */
#ifndef TRACING_SLEEP_TIME_H
#define TRACING_SLEEP_TIME_H

#include "tracee.h"

#pragma GCC visibility push(hidden)

/* The scheduler's record of a thread. `since_ns` is 0 if the thread was not asleep. */
struct sleep {
	int64_t since_ns, switches;
	int cpu;
};

/* A wait that has lasted less than this starts again, which needs no stub. */
enum { NEGLIGIBLE_SLEEP_NS = 20000000 };

/* For a tracer that sees the entry of the call, and so knows its start exactly. */
struct sleep sleep_begin(void);
int sleep_is_exact(const struct sleep *sleep);

/* Call this before interrupting the thread, which wakes it. */
struct sleep sleep_observe(pid_t tid);

/* Returns the time since the interrupted thread fell asleep, or 0 if that is not certain. */
int64_t sleep_elapsed_ns(pid_t tid, const struct sleep *before);

#pragma GCC visibility pop

#endif
