/* The system calls that the client makes on its own mounts, for the updates that FUSE has no notification for. */
#ifndef HOMEFS_OWN_CALLS_H
#define HOMEFS_OWN_CALLS_H

#include "../protocol.h"

enum { MAX_CALLERS = 32 };

/* Call it once in each thread that makes such calls. */
void own_calls_enter(void);

/* Carries out a FRAME_RESIZE or a FRAME_FOLLOW. */
void own_calls_make(const struct frame *frame, char *payload);

/* Whether the request comes from such a thread. */
int own_calls_include(const struct fuse_in_header *head);

/* Adapts a request of such a thread for the server. Returns its flags, or a negative errno to answer with. */
int own_calls_adapt(struct fuse_in_header *head);

#endif
