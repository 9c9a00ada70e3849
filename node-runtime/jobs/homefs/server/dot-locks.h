/* Keeps liblockfile from removing a lock that it has never seen. See docs/internals/locks.md. */
#ifndef HOMEFS_DOT_LOCKS_H
#define HOMEFS_DOT_LOCKS_H

#include "request.h"

/* Call it after each request, with the result of its operation. */
void dot_locks_note(const struct request *request, int result);

/* Whether this unlink comes from a task that is taking a lock, and has just found the same name missing. */
int dot_locks_protect(const struct request *request);

#endif
