/* The locks that a restored job holds only through its mappings. See "Locks" in docs/internals/files.md. */
#ifndef HOMEFS_MAPPED_LOCKS_H
#define HOMEFS_MAPPED_LOCKS_H

#include "handles.h"
#include "native/homefs-calls.h"

/* It can be repeated. Returns 0 or a negative errno. */
int mapped_locks_take(struct node *node, const struct homefs_mapped_lock *wanted);

/* Call it before the handle is closed. The last one that keeps its job's locks releases them. */
void mapped_locks_release(struct handle *handle);

#endif
