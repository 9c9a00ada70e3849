/* Lists and takes over the locks that stopped tasks hold in homefs. See "Locks" in docs/internals/files.md. */
#ifndef SHIM_HOME_LOCKS_H
#define SHIM_HOME_LOCKS_H

#include <stdint.h>

/* Prints the locks as `shim locks` does, and returns the number of their holders. The server knows `expected`. */
unsigned home_locks_list(uint32_t job, char **pids, unsigned expected);

/* Takes the locks that stdin lists. Returns 1 on any failure. */
int home_locks_adopt(uint32_t job, char **pids);

#endif
