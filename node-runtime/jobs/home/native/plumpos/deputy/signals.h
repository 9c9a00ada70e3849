/* Signal forwarding and job control for the deputy. */
#ifndef PLUMPOS_SIGNALS_H
#define PLUMPOS_SIGNALS_H

#include "native/stream.h"
#include "../io/local.h"

/* Returns a signalfd for all signals except those that the caller ignores (nohup), which the job ignores too. */
int signals_open(void);

/* Forwards pending signals. Returns 1 if the window size may have changed. */
int signals_take(int fd, struct source *to, const struct local *local);

/* Stops this process with the signal that stopped the job, and returns when it is continued. */
void signals_stop(int number, struct source *to, struct local *local);

/* Continues the channel at `offset`, with the signals that the job has not acknowledged. */
void signals_rewind(struct source *to, uint64_t offset);

/* Makes signals_take tell the job when this parent of ours has exited. */
void signals_watch_parent(pid_t parent);

/* Hides the exit of that parent from the job. Call it before signals_open, if the parent is only a helper of ours. */
void signals_outlive_parent(void);

/* Bit 0 stands for signal 1. The job fails if the parent must not get one of them. */
void signals_send_to_parent(uint64_t signals);

unsigned signals_times_received(int number);

/* Returns the signals that have last come from a key of the terminal, with bit 0 for signal 1. */
uint64_t signals_from_keys(void);

#endif
