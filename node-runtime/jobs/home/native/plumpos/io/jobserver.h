/*
 * Lets a job take part in GNU make's jobserver, a pipe that holds one byte for each free job slot. See "POSIX Jobserver
 * Interaction" in the GNU make manual.
 */
#ifndef PLUMPOS_JOBSERVER_H
#define PLUMPOS_JOBSERVER_H

/*
 * Finds the jobserver in MAKEFLAGS. A named FIFO would have no other end on another member, so it is opened here, and
 * MAKEFLAGS then names the two descriptors. Call this before the descriptors and the environment are described.
 */
void jobserver_find(void);

/* Takes over the channel if `fd` is an end of the jobserver, and returns whether it is. */
int jobserver_claim(int channel, int fd);

/* Whether this is the channel that carries tokens to the job. */
int jobserver_offers_on(int channel);

/* Whether the jobserver should be polled for a token, and what to do once it has one. */
int jobserver_wanted(void);
void jobserver_read(void);

/* Call before writing to a sink. It keeps back returned tokens that were never removed from the jobserver. */
void jobserver_settle(void);

#endif
