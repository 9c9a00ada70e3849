/* How the guard and the FUSE clients agree on the files that fanotify opens for it. */
#ifndef PLUMPOS_WATCHED_OPEN_H
#define PLUMPOS_WATCHED_OPEN_H

#include <fcntl.h>
#include <stdint.h>

/*
 * For each open of a job, the kernel opens the file a second time for the guard, with these flags. The guard needs only
 * its path, so the client answers by itself. That saves a round trip, and works for a file that is not readable.
 */
enum { WATCHED_OPEN_FLAGS = O_RDONLY | O_APPEND | O_DSYNC | O_NONBLOCK };

static inline int is_watched_open(uint32_t flags)
{
	return (flags & (WATCHED_OPEN_FLAGS | O_WRONLY | O_RDWR | O_TRUNC)) == WATCHED_OPEN_FLAGS;
}

#endif
