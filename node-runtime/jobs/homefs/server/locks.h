/* The requests for locks, the waits for them, and the closes that release them. */
#ifndef HOMEFS_LOCKS_H
#define HOMEFS_LOCKS_H

#include "request.h"

operation locks_set, locks_test, locks_interrupt, locks_flush, locks_release;

/* Tries again the locks that tasks wait for. Returns the milliseconds until the next try, or -1. */
int locks_retry(void);

/* Returns a file with a line for each wait, which has the inode number of the locked file, or -1 with errno. */
int locks_list_waits(void);

/* Makes a flock(2) without waiting, through this handle of the request's node. Returns 0 or a negative errno. */
int locks_set_directory(struct request *request, uint64_t handle, uint32_t operation);

#endif
