/* Tells a deputy where each channel stands, so that it can serve a job that was resumed from a checkpoint. */
#ifndef SHIM_POSITION_H
#define SHIM_POSITION_H

#include "native/stream.h"

/* Answers a POSITION frame. From the first one on, the outputs have digests. */
void position_send(struct stream *stream);

/* Records the number that the deputy's hello gave to the new connection. */
void position_connected(uint64_t number);

/* Like source_frame, and adds the acknowledged bytes to the channel's digest. */
int position_source_frame(const struct stream_frame *frame);

#endif
