/* The files that the kernel has open in /mfs. */
#ifndef MFS_HANDLES_H
#define MFS_HANDLES_H

#include "connection.h"

/* Records the file that a call has opened. Returns NULL without memory. */
struct handle *handle_add(struct connection *connection, const struct call *call, struct node *node);

/* Frees the handle and closes its file on the server. */
void handle_close(struct handle *handle);

void close_on_server(struct connection *connection, uint64_t id);

/* Call it before a lock is requested through the handle. */
void handle_note_lock(struct handle *handle);

/* Whether a lock was requested through a handle of the node. */
int is_locked(const struct node *node);

/* Returns the calls that open the connection's files on a new server, with `next` leading from one to the other. */
struct call *handles_reopen(const struct connection *connection);

#endif
