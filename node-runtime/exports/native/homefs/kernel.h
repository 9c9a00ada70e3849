/* Writes the client's replies and invalidations to the host's kernel. */
#ifndef HOMEFS_KERNEL_H
#define HOMEFS_KERNEL_H

#include <stddef.h>

#include "protocol.h"

/* The open /dev/fuse of each volume. */
extern int devices[MAX_VOLUMES];
extern unsigned device_count;

void kernel_reply(unsigned volume, uint64_t unique, int error, const void *data, size_t length);

/* Passes on the FUSE message in a frame of the server. Invalidations and ordered replies keep their order. */
void kernel_deliver(const struct frame *frame, const void *payload);

void kernel_start_notifier(void);

#endif
