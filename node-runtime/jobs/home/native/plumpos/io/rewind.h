/* The handshake with a job that may have gone back to a checkpoint or to its beginning. */
#ifndef PLUMPOS_REWIND_H
#define PLUMPOS_REWIND_H

#include "native/stream.h"
#include "../deputy/ask.h"

/* Adds the channels of a resumed job's files. Call it after those of our own descriptors. */
void rewind_open(const struct job *job);

/* New input must wait for replayed input, and until a job from another deputy has told where its input continues. */
int rewind_may_read(int channel);

/* Saves, replays and trims the input. Returns -1 after printing the reason if the job cannot get the input it needs. */
int rewind_serve_inputs(const struct job *job, int is_connected);

/*
 * Takes the job's POSITION frame, and moves the channels back if the job has been resumed or restarted.
 * Returns -1 after printing the reason if the job cannot be served from there.
 */
int rewind_to(const struct stream_frame *position, struct stream *stream, const struct job *job);

/* Returns the number of the connection that the next hello opens. */
uint64_t rewind_next_connection(void);

/* Records that the job has answered that hello. */
void rewind_connected(void);

#endif
