/* A decoded request of the host, and its reply. */
#ifndef HOMEFS_REQUEST_H
#define HOMEFS_REQUEST_H

#include <limits.h>
#include <sys/types.h>

#include "cache/nodes.h"

/* The reply follows later, or the request has none. */
enum { NO_REPLY = INT_MIN };
enum { MAX_REPLY = 64 * 1024 };

/* What a reply needs of its request. */
struct ticket {
	uint64_t unique;
	uint32_t cost, handle;
	uint8_t volume, flags;
};

struct request {
	struct ticket ticket;
	/* See enum frame_flag. */
	uint8_t flags;
	/* See `node` in struct frame. */
	uint32_t applied_serial;
	const struct fuse_in_header *head;
	/* The operation's struct, the strings that follow it, and the bytes after those. */
	const void *body;
	const char *name, *second, *data;
	size_t data_length;
	struct node *node;
	/* The node's O_PATH descriptor. */
	int fd;
	/* The node whose rights the reply carries. It is `node` unless the operation changes it. */
	struct node *subject;
	/* The handle that the operation has opened, or NULL. */
	struct handle *opened;
	/* Space for MAX_REPLY bytes. */
	void *out;
};

/* Returns the length of the reply in `out`, a negative errno, or NO_REPLY. */
typedef int operation(struct request *request);

/* `result` is a length or a negative errno. `subject` may be NULL. */
void reply(const struct ticket *ticket, struct node *subject, int result, const void *data);

/* Precedes a reply that describes this node beside its subject. */
void send_rights(struct node *node);

/* Turns the return value of a system call into the result of an operation. */
int checked(long value);

#endif
