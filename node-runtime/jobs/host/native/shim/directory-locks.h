/*
 * FUSE does not forward a flock on a directory. A seccomp filter therefore reports each flock to a supervisor outside
 * the job, which takes a directory's lock at home. See "Directories" in docs/internals/locks.md.
 */
#ifndef SHIM_DIRECTORY_LOCKS_H
#define SHIM_DIRECTORY_LOCKS_H

/*
 * Starts a supervisor, and returns the socket for lock_filter_install, or -1 with errno. The supervisor ends when no
 * task has the filter any more, or when the socket is closed unused.
 */
int directory_locks_start(void);

#endif
