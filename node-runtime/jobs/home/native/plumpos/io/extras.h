/* The descriptors above 2 that the caller passed on, and what the job gets in their place. */
#ifndef PLUMPOS_EXTRAS_H
#define PLUMPOS_EXTRAS_H

#include <stdint.h>

#include "native/text.h"
#include "local.h"

/*
 * Classifies the inherited descriptors and adds an `extra=` record for each. One that cannot be forwarded keeps the job
 * at home, or is left out with a notice if the user has sent the job to other members (`is_sent_away`).
 * Returns -1 if there are more than MAX_EXTRAS.
 */
int extras_describe(const struct local *local, int is_sent_away, struct text *request);

/* Forwards a descriptor of a captured process, which the agent has described. Returns -1 if there are too many. */
int extras_add(int fd, int is_file);

/* Adds the channels of the descriptors, and closes our copies of those that need none. */
void extras_open(void);

/* Forwards the files for which the job has got pipes. Bit N stands for channel CHANNEL_EXTRA + N. */
void extras_forward_files(uint64_t pipes);

/* Adopts the file offsets that the job reported: one i64le for each channel from CHANNEL_EXTRA on. */
void extras_adopt_offsets(const unsigned char *offsets, unsigned length);

#endif
