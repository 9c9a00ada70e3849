/* Keeps home's NFS mounts between the jobs of one user, and gives each job clones of them. */
#ifndef SHIM_SESSION_H
#define SHIM_SESSION_H

#include "spec.h"

/*
 * Implements `shim session`. Makes the `mount=` records in a private mount namespace and prints `mounted PID`. The
 * `arg=` records name directories that jobs mount over.
 *
 * Jobs are launched through the socket /launch in that namespace (launcher.h).
 *
 * It then serves requests for a refresh on descriptor 3, and exits when that is closed. A request is one line: `a` for
 * all mounts or `-`, followed by the tab-separated cgroups of the user's jobs. The answer is `y`, or `n` after an error.
 */
int session_hold(struct spec *spec, char **args);

/* Attaches a clone of the mount at `source` in a session's mount namespace to `at`. Returns -1 with errno. */
int session_clone(const char *namespace, const char *source, const char *at);

#endif
