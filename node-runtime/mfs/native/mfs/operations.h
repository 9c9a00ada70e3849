/* The file operations that a server executes. */
#ifndef MFS_OPERATIONS_H
#define MFS_OPERATIONS_H

#include <stddef.h>

#include "protocol.h"

/* A request and the space for its response. */
struct task {
	const struct request *request;
	const char *path;
	const char *data; /* followed by a NUL */
	size_t length;
	void *output; /* MAX_DATA bytes */
};

/* Returns the length of the output, or a negative errno. */
int execute(const struct task *task);

#endif
