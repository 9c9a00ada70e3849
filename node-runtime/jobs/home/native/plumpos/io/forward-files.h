/* A file that lost its name before the job started is a pipe in the job. The deputy still has the file open. */
#ifndef PLUMPOS_FORWARD_FILES_H
#define PLUMPOS_FORWARD_FILES_H

#include "native/stream.h"
#include "local.h"

/* Starts to forward each file that the shim's hello frame reports as a pipe. */
void forward_files(const struct stream_frame *hello, struct local *local);

#endif
