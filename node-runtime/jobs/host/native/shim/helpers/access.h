/*
 * `shim access` finds files that a job's user could not reopen. CRIU reopens them on the target with that user's
 * permissions only.
 */
#ifndef SHIM_ACCESS_H
#define SHIM_ACCESS_H

#include "../spec.h"

/*
 * Checks each `arg=MODES:PATH` with the specification's uid, gid and groups, below its root. MODES consists of `r` and
 * `w`, or is `-` to check only that the path can be reached. Prints `INDEX ERRNO` for each refused path, counting from
 * 0.
 * `arg=s:PATH` is examined as root and outside the job's root. It prints `INDEX size BYTES LINKS`: the space that the
 * file occupies and its link count.
 */
int access_check(struct spec *spec, char **args);

#endif
