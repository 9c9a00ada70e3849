/* What the server and the client have in common as processes. */
#ifndef HOMEFS_PROCESS_H
#define HOMEFS_PROCESS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Prints the message and exits with 1. */
void die(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Returns zeroed memory, or ends the process. */
void *allocate(size_t bytes);

/* Protects the process from the OOM killer, gives up root, and keeps the account's other processes from tracing it. */
void become(uid_t uid, gid_t gid, const gid_t *groups, size_t count);

/* Prints `ready PID PORT`, and returns once the agent has recorded that and answered with a byte on stdout. */
void announce(unsigned port);

/* Never returns 0. */
uint64_t random_id(void);

void start_thread(void *(*run)(void *));

#endif
