/* Parses /proc/PID/maps. */
#ifndef TRACING_MAPPINGS_H
#define TRACING_MAPPINGS_H

#include <stdint.h>

#pragma GCC visibility push(hidden)

struct mapping {
	uint64_t start, end, offset, inode;
	int is_executable, is_shared;
	const char *path;
};

/* Cuts the next line off `*text`, into which `path` then points. Returns 1, 0 at the end, or -1 if it is invalid. */
int mapping_next(char **text, struct mapping *mapping);

#pragma GCC visibility pop

#endif
