/* Confines CRIU during a restore, because it runs as root and follows paths and links that the job's user made. */
#ifndef SHIM_SEAL_H
#define SHIM_SEAL_H

#include "../spec.h"

/*
 * Continues in a child in a new pid namespace, because any process of this machine would expose all files through
 * /proc. The caller waits for the child and exits with its status. The restored job's namespace is nested in this one,
 * whose pid 1 lives as long as any process in it. Returns -1 with errno.
 */
int seal_pids(void);

/*
 * Leaves only the files that a restore needs, read-only: the system's programs and spec->root, which is the job's own
 * directory. Returns -1 with errno.
 */
int seal_files(const struct spec *spec);

#endif
