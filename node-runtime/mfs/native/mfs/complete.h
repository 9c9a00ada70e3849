/* Turns the responses of file servers into replies to the kernel. */
#ifndef MFS_COMPLETE_H
#define MFS_COMPLETE_H

#include "connection.h"

/* Answers the kernel and frees the call. `data` is untrusted. */
void complete(struct connection *connection, struct call *call, int error, const void *data, size_t length);

/* Frees the handle and closes its file on the server. */
void handle_close(struct handle *handle);

#endif
