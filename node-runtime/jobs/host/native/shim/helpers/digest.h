/* Tells whether the contents of a file are still the same. */
#ifndef SHIM_DIGEST_H
#define SHIM_DIGEST_H

#include <stdint.h>

#include "../spec.h"

/*
 * Reads each arg=SIZE:LIMIT:PATH as the job's user, and prints the checksum of its first SIZE bytes, or `-` if they
 * cannot be read. If SIZE exceeds LIMIT, evenly spaced samples of about LIMIT bytes count, with the first and the last
 * byte.
 */
int digest_files(struct spec *spec, char **args);

/* Computes the same checksum of the first `size` bytes, without sampling. Returns -1 if they cannot be read. */
int digest_whole(int fd, uint64_t size, uint64_t *sum);

#endif
