/* Limits the memory that baselines take. */
#ifndef HOMEFS_BASELINE_BUDGET_H
#define HOMEFS_BASELINE_BUDGET_H

#include <stdint.h>

/* Frees what exceeds the limits. Returns the milliseconds until the next call, or -1. */
long baseline_budget_enforce(void);

/* Whether the node's invalidation queue is busy with dropping pages. The kernel must not forget the node meanwhile. */
int baseline_budget_is_dropping(uint32_t slot);

#endif
