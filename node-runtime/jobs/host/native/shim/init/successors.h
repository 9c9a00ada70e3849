/* The part of the parent's stand-in in running a next program. See next.h. */
#ifndef SHIM_SUCCESSORS_H
#define SHIM_SUCCESSORS_H

#include <sys/types.h>

/* Returns whether the job may run a next program. */
int successors_open(void);

/* Call it when the program has exited. After a success, it waits for the next one and returns its PID. Otherwise -1. */
pid_t successors_start(pid_t program);

#endif
