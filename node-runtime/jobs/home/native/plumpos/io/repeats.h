/* Leaves out the output that a resumed or restarted job writes for the second time. */
#ifndef PLUMPOS_REPEATS_H
#define PLUMPOS_REPEATS_H

#include "native/digest.h"

/* Continues an output at `offset`, where the job's output has this digest. */
void repeats_rewind(int channel, uint64_t offset, struct digest digest);

/* Like repeats_rewind for a job whose earlier output went to another deputy, which wrote it up to `delivered`. */
void repeats_begin(int channel, uint64_t offset, struct digest digest, uint64_t delivered);

/* Drops the repeated bytes that have arrived. Call it before the outputs are written. */
void repeats_skip(void);

/* Accounts for the bytes that were written. Call it after the outputs are written. */
void repeats_count(void);

/* Whether an output other than stderr and the terminal has the beginning of one try and the end of another. */
int repeats_have_spliced(void);

/* Removes the temporary files of outputs that are still being repeated. */
void repeats_close(void);

#endif
