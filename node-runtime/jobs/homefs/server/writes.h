/* The operations that change the contents of open files. */
#ifndef HOMEFS_WRITES_H
#define HOMEFS_WRITES_H

#include "request.h"

operation writes_store, writes_merge, writes_copy, writes_allocate;

/* Whether a thread still copies data for a job that home has given up. */
int writes_copy_for_lost_job(void);

#endif
