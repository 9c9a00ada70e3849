/*
 * Protects the locks that also compare their owner's start time, which a stand-in cannot imitate. Such a file has the
 * PID as its first line, and home's name as a later one.
 */
#ifndef HOMEFS_LIVE_LOCKS_H
#define HOMEFS_LIVE_LOCKS_H

#include "../handles.h"

/* Whether the request would remove or rename such a lock of a live process outside the caller's job. */
int live_locks_protect(const struct request *request);

/* If the file is such a lock, its job fails when somebody else removes it while its owner lives. */
void live_locks_watch(const struct handle *handle);

#endif
