/* Lists and takes over the locks that stopped tasks hold in homefs. See docs/internals/locks.md. */
#ifndef SHIM_HOME_LOCKS_H
#define SHIM_HOME_LOCKS_H

#include <stdint.h>

enum lock_listing {
	/* The locks that can be passed on, as `shim locks` prints them. */
	LIST_LOCKS,
	/* A line `PID ADDRESS` for each mapping whose lock cannot be passed on. */
	LIST_STUCK_MAPPINGS,
};

/* Prints the listing, and returns the number of holders that can be passed on. The server knows `expected`. */
unsigned home_locks_list(uint32_t job, char **pids, unsigned expected, enum lock_listing what);

/* Takes the locks that stdin lists. Returns 1 on any failure. */
int home_locks_adopt(uint32_t job, char **pids);

#endif
