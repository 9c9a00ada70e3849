/* The locks that a restored job holds only through its mappings. See docs/internals/locks.md. */
#ifndef HOMEFS_MAPPED_LOCKS_H
#define HOMEFS_MAPPED_LOCKS_H

#include "handles.h"
#include "holders.h"
#include "native/homefs-calls.h"

/* It can be repeated. `shim` is the caller's PID. Returns 0 or a negative errno. */
int mapped_locks_take(struct node *node, const struct homefs_mapped_lock *wanted, uint32_t shim);

/* Whether the job has a mapping of the file that does not keep the holder's locks. */
int mapped_locks_have_other_mapping(const struct node *node, const struct holder *holder, uint32_t shim);

/* Whether every mapping that the job may have of the file keeps the locks of this holder, which has a descriptor. */
int mapped_locks_cover_all(const struct node *node, const struct holder *holder);

/* Lets the mappings of a restored job keep the holder's locks after its descriptor is closed. */
void mapped_locks_attach(const struct node *node, struct holder *holder, uint32_t shim);

/* Call it before the handle's holders are dropped. The last handle that keeps its job's locks releases them. */
void mapped_locks_release(struct handle *handle);

#endif
