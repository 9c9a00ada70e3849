/* Keeps the input that a job has got since its last checkpoint, and sends it again after a resume. */
#ifndef PLUMPOS_REPLAY_H
#define PLUMPOS_REPLAY_H

#include <stdint.h>

#include "../deputy/ask.h"

/* Whether the channel carries input of the program. */
int replay_includes(int channel);

/*
 * Saves the input that was read since the last call, and refills the rings of channels that are being replayed.
 * Returns -1 if the saved input cannot be read.
 */
int replay_serve(void);

/* Whether the channel's descriptor must not be read, because older input comes first. */
int replay_is_active(int channel);

/* Whether replay_serve would refill a ring now. */
int replay_is_due(void);

/* Continues the channel at `wanted`, for a job that has acknowledged `taken`. Returns -1 if that input is gone. */
int replay_rewind(int channel, uint64_t taken, uint64_t wanted);

/* Makes the channel begin at `wanted`, for a job that got the earlier input from another deputy. */
void replay_begin(int channel, uint64_t taken, uint64_t wanted);

/* Frees the input that a newer checkpoint contains. Call it only while the job is connected. */
void replay_trim(const struct job *job);

#endif
