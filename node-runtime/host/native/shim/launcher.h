/* The process of a session that launches its jobs and remains the parent of their pid 1. */
#ifndef SHIM_LAUNCHER_H
#define SHIM_LAUNCHER_H

#include "spec.h"

/*
 * Forks the launcher, which ends with the caller, and whose end ends the caller. It returns to the mount namespace
 * `machine` and treats each connection to `path` as the stdin and stdout of one `shim launch`. Returns -1 with errno.
 *
 * Since Linux 6.2 the NFS client asks the server again for every permission that it cached before the "login" of the
 * calling task: the start of its oldest ancestor with the same file credentials (nfs_access_login_time in
 * fs/nfs/dir.c). The launcher has the user's file credentials, so each job does not count as a new login.
 */
int launcher_start(const struct spec *spec, int machine, const char *path);

#endif
