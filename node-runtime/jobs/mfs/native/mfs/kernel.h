/* The FUSE connection to this machine's kernel. */
#ifndef MFS_KERNEL_H
#define MFS_KERNEL_H

#include <stddef.h>

#include "nodes.h"

/* A request of the kernel. The kernel is trusted, so `body` has the layout that the opcode implies. */
struct kernel_request {
	const struct fuse_in_header *head;
	const void *body;
	struct node *node;
};

/* Mounts the file system, and returns when it is gone. */
int kernel_serve(const char *directory);

/* These return -1 if the kernel has not accepted the reply. */
int reply(uint64_t unique, const void *data, size_t length);
int reply_error(uint64_t unique, int error);

/* Tells the kernel about the node. `opened` is NULL unless the request was FUSE_CREATE. */
int reply_entry(uint64_t unique, struct node *node, const struct fuse_open_out *opened);

void reply_attributes(uint64_t unique, const struct fuse_attr *attributes);

#endif
