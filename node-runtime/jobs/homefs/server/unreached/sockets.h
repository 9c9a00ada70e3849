/* Keeps a socket file on which somebody listens from looking stale on another member. */
#ifndef HOMEFS_SOCKETS_H
#define HOMEFS_SOCKETS_H

#include "../request.h"

/* These take the place of their namesakes in entries.h. */
operation sockets_make_node, sockets_remove, sockets_rename;

/* Call it when the request has looked up a socket. The note is only shown if the job fails. */
void sockets_note_lookup(const struct request *request);

#endif
