/* Passes srun's stdin to several tasks, and their output on in whole lines. */
#ifndef SRUN_RELAY_H
#define SRUN_RELAY_H

#include <poll.h>

#include "options.h"

/* Returns the number of entries that relay_poll() fills. */
int relay_open(const struct options *options);

/* Replaces those of a task's descriptors that need a relay with pipes. The caller closes these after the fork. */
void relay_connect(int rank, int fds[3]);

void relay_poll(struct pollfd *fds);
void relay_serve(const struct pollfd *fds);

/* Passes on what the ended tasks have left. Returns -1 if any output could not be written. */
int relay_finish(void);

#endif
