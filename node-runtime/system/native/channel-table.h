/* The channels of one end of the job stream. The deputy and the shim each have one such table. */
#ifndef PLUMPOS_CHANNEL_TABLE_H
#define PLUMPOS_CHANNEL_TABLE_H

#include "stream.h"

/* A channel is either a source or a sink. Its entry in the other array is unused, and has the descriptor -1. */
extern struct source sources[CHANNELS];
extern struct sink sinks[CHANNELS];
extern int channel_count;

/* Adds the next channel with the descriptor `fd`, which may be -1, and returns its number. */
int channel_add(int sends, int fd);

/* Gives a channel that has carried no data yet another direction and descriptor. */
void channel_set(int channel, int sends, int fd);

/* Whether this end sends the channel's data. */
int channel_sends(int channel);

/* Whether the data of a channel below CHANNEL_EXTRA flows from the job to its home. */
int channel_leaves_job(int channel);

/* Queues a hello frame with the offsets that the sinks expect next. Its payload has at most `max` bytes. */
void channels_send_hello(struct stream *stream, uint8_t ask, uint64_t connection, size_t max);

/* Resumes all channels as the peer's hello frame requests. Returns -1 if the frame is invalid. */
int channels_resume(const struct stream_frame *hello);

/* Queues the data and the acknowledgements that are due. */
void channels_pump(struct stream *stream);

#endif
