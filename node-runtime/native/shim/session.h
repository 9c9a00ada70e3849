/* Keeps home's NFS mounts between the jobs of one user, and gives each job clones of them. */
#ifndef SHIM_SESSION_H
#define SHIM_SESSION_H

#include "spec.h"

/*
 * Implements `shim session`. Makes the `mount=` records in a private mount namespace, prints `mounted PID`, and exits
 * when descriptor 3 is closed. The `arg=` records name directories that jobs mount over.
 */
int session_hold(struct spec *spec, char **args);

/*
 * Attaches a clone of the mount at `source` in a session's mount namespace to `at`. With `refresh`, the clone shows the
 * present state of home's files instead of cached names and attributes. Returns -1 with errno.
 */
int session_clone(const char *namespace, const char *source, const char *at, unsigned long flags, int refresh);

#endif
