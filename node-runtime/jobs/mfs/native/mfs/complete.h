/* Turns the responses of file servers into replies to the kernel. */
#ifndef MFS_COMPLETE_H
#define MFS_COMPLETE_H

#include "connection.h"

/* Answers the kernel and frees the call. `data` is untrusted. */
void complete(struct connection *connection, struct call *call, int error, const void *data, size_t length);

static inline int opens_file(uint32_t opcode)
{
	return opcode == FUSE_OPEN || opcode == FUSE_OPENDIR || opcode == FUSE_CREATE;
}

#endif
