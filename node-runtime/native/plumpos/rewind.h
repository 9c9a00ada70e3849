/* The handshake with a job that may have gone back to a checkpoint or to its beginning. */
#ifndef PLUMPOS_REWIND_H
#define PLUMPOS_REWIND_H

#include "../common/stream.h"
#include "ask.h"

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
