/* Writes to the host's kernel. */
#ifndef HOMEFS_KERNEL_H
#define HOMEFS_KERNEL_H

#include <stddef.h>

#include "../protocol.h"

/* The open /dev/fuse of each volume. */
extern int devices[MAX_VOLUMES];
extern unsigned device_count;

void kernel_reply(unsigned volume, uint64_t unique, int error, const void *data, size_t length);

/* Writes the FUSE message in a frame of the server. Returns -1 with errno. */
int kernel_write(const struct frame *frame, const void *payload);

/* Makes the kernel drop the attributes of a node whose request it is waiting for. This cannot block. */
void kernel_drop_attributes(unsigned volume, uint32_t slot);

#endif
