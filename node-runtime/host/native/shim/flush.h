/* Makes sure that a job's writes have reached its home. */
#ifndef SHIM_FLUSH_H
#define SHIM_FLUSH_H

/*
 * Waits until home has everything that was written on this host. NFS sends a file's data when it is closed, but later
 * writes through a mapping stay here for 30 s and would be lost when home revokes this host's access.
 * Returns 0, or the errno of a write that home refused.
 */
int flush_files(void);

/*
 * Flushes the file systems of these directories. Prints `ERRNO TEXT` for each failure, and returns 1 if there was one.
 */
int flush_directories(char **directories);

#endif
