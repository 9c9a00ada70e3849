/*
 * Stands in for the parent of a captured process, so that getppid keeps its value. It has the parent's pid inside the job,
 * and lives as long as both the program and the real parent do.
 */
#ifndef SHIM_PARENT_H
#define SHIM_PARENT_H

#include <sys/types.h>

/* Its argv[0]. */
#define PARENT_NAME "plumpos-parent"

/* Tells pid 1 that the program has stopped or continued. The value is the signal that stopped it, or 0. */
enum { SIGNAL_FROM_PARENT = 40 };

/* Returns when the program has exited. Pid 1 then inherits it, with its status. */
int parent_serve(pid_t program);

#endif
