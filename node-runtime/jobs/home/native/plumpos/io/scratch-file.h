/* Creates the deputy's temporary files. */
#ifndef PLUMPOS_SCRATCH_FILE_H
#define PLUMPOS_SCRATCH_FILE_H

#include "native/ring.h"

enum { SCRATCH_PATH_BYTES = 512 };

/* Creates a private file in TMPDIR or else in /var/tmp, which is rarely in memory. Returns -1 with errno on failure. */
int scratch_create(const char *kind, char path[SCRATCH_PATH_BYTES]);

/* Writes the ring's bytes from `from` up to `to` at the file offset `at`. Returns -1 with errno on failure. */
int scratch_write(int fd, uint64_t at, const struct ring *ring, uint64_t from, uint64_t to);

#endif
