/*
 * An open carries no name, and the host may have reached the file by a name that home has just given to another one.
 * ESTALE makes the kernel look up the whole path again, but only once, so the task's next open must be accepted.
 */
#ifndef HOMEFS_RETRIES_H
#define HOMEFS_RETRIES_H

#include <stdint.h>

/* Returns whether an open of this task gets ESTALE. */
int retries_begin(uint32_t pid, int is_doubtful);

/* Notes that the task's retry, if any, has ended without an open. */
void retries_end(uint32_t pid);

#endif
