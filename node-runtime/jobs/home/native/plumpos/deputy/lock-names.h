/* Fails a job that uses the named semaphore or abstract socket of another running job, because each has its own. */
#ifndef PLUMPOS_LOCK_NAMES_H
#define PLUMPOS_LOCK_NAMES_H

#include "native/stream.h"

/* Call these when the job starts, for each STREAM_NAME, and when it ends. */
void lock_names_start(void);
void lock_names_claim(const struct stream_frame *frame);
void lock_names_end(void);

#endif
