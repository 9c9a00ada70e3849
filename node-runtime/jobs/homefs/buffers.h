/* Keeps a few large buffers for reuse. Only the main thread may call these. */
#ifndef HOMEFS_BUFFERS_H
#define HOMEFS_BUFFERS_H

#include <stddef.h>

/* Returns zeroed memory, or ends the process. */
void *buffer_allocate(size_t bytes);

/* Takes any memory that `free` takes. */
void buffer_free(void *memory);

#endif
