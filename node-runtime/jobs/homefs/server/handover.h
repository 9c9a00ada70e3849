/*
 * Passes a migrating job's locks to the target's server, so that they are never free. See "Jobs" in
 * docs/internals/files.md.
 */
#ifndef HOMEFS_HANDOVER_H
#define HOMEFS_HANDOVER_H

#include "native/homefs-calls.h"
#include "request.h"

/* `shim` is the caller's PID. These return 0 or a negative errno. */
int handover_list(struct node *node, uint64_t handle, struct homefs_lock *lock, uint32_t shim);
int handover_adopt(struct node *node, uint64_t handle, const struct homefs_adoption *adoption, uint32_t shim);

/* Returns the number of the job's owners that hold a lock. With `owns`, their locks are no longer shared. */
unsigned handover_count(uint32_t job, int owns);

#endif
