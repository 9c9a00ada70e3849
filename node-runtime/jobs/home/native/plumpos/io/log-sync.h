/* Brings a Slurm job's logs up to date when the log gate asks for that. See system/native/log-gate-calls.h. */
#ifndef PLUMPOS_LOG_SYNC_H
#define PLUMPOS_LOG_SYNC_H

#include <poll.h>

#include "native/stream.h"

/* Returns once the gate watches stdout and stderr, or at once if there is no gate. Call it before the job starts. */
void log_sync_open(void);

/* log_sync_poll returns the poll entry of the gate. log_sync_serve acts on its result, and answers when it can. */
struct pollfd log_sync_poll(void);
void log_sync_serve(short events);

/* Asks the shim how much the job has printed, if the gate waits for that. */
void log_sync_pump(struct stream *stream);

/* Takes the shim's answer. */
void log_sync_receive(const struct stream_frame *frame);

/* The job stream has a new connection, on which the question has to be repeated. */
void log_sync_resume(void);

#endif
