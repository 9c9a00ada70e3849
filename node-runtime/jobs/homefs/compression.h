/* Compresses the payload of one frame with zstd. A 32-bit member has no zstd, to save memory. */
#ifndef HOMEFS_COMPRESSION_H
#define HOMEFS_COMPRESSION_H

#include <stddef.h>

enum { CAN_COMPRESS = sizeof(long) == 8 };

/* Replaces the data and returns its new length. Data that would hardly shrink stays as it is. */
size_t compress_in_place(void *data, size_t length);

/* Returns the data and updates the length, or returns NULL for invalid input. The next call overwrites the data. */
const void *decompress(const void *compressed, size_t *length);

#endif
