/* The connections to file servers: one for each pair of caller and member, made on first use. */
#ifndef MFS_CONNECTION_H
#define MFS_CONNECTION_H

#include <poll.h>

#include "caller.h"

enum { MAX_CONNECTIONS = 2048 };

/* A file that the kernel has open. It outlives a lost connection, and is opened again on the next one. */
struct handle {
	struct handle *next_of_node, *next_of_connection;
	struct node *node;
	struct connection *connection;
	uint64_t id;
	uint32_t flags;
	int has_locked, is_stale;
};

/* A request that waits for its response. */
struct call {
	struct call *next;
	uint64_t unique; /* of the kernel's request, or 0 if nobody waits */
	struct node *node, *target; /* held; `target` is the new directory of a rename */
	struct frame frame; /* the rest is sent from here on */
	struct share_call request;
	char payload[];
};

enum connection_state { DISCONNECTED, CONNECTING, GREETING, READY };

struct connection {
	char *hello;
	char address[MAX_ADDRESS];
	char job[MAX_JOB_KEY]; /* empty for a caller outside a job */
	enum connection_state state;
	int fd;
	struct call *first, *last, *unsent;
	size_t sent; /* of `unsent` */
	struct frame *response; /* with space for its payload */
	size_t received;
	struct handle *handles;
	long long progress_ms; /* when a call began to wait, or one was answered */
	long long retry_ms;    /* no attempt to connect begins earlier */
	int failure;           /* the errno for new calls until `retry_ms`, or 0 if they wait */
	/* The traffic since the last report. */
	long long waited_ms, counted_ms, bytes, calls;
};

/* Returns the existing connection or a new one, or NULL if there are too many. */
struct connection *connection_for(const char *hello, const char *address);

/* Returns NULL after the last one. */
struct connection *connection_at(size_t index);

/* Returns NULL without memory. */
struct call *call_new(struct share_call request, const char *path, const void *data, size_t length);

/* Takes over the call. `complete` gets its result, possibly before this returns. */
void connection_send(struct connection *connection, struct call *call);

/* Ends the wait for a lock that has this id of the kernel, if there is one. */
void connections_interrupt(uint64_t unique);

/* Fills one pollfd per connection and returns their number. It shortens the timeout, where -1 means none. */
size_t connections_prepare(struct pollfd *fds, int *timeout_ms);
void connections_advance(const struct pollfd *fds, size_t count);

#endif
