/* Implements `shim flush`. */
#ifndef SHIM_FLUSH_H
#define SHIM_FLUSH_H

/*
 * Flushes the file systems of these directories. Prints `ERRNO TEXT` for each failure, and returns 1 if there was one.
 */
int flush_directories(char **directories);

#endif
