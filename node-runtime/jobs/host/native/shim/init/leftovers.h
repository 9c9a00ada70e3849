/* Finds what a program has left in its sandbox, by which a next one could tell it from a new one. */
#ifndef SHIM_LEFTOVERS_H
#define SHIM_LEFTOVERS_H

#include "channels.h"

/* Pid 1 has this variable if the job has a runtime directory of its own. */
#define HAS_RUNTIME "HAS_RUNTIME"

/* As root: returns a mount of the job's POSIX message queues that no task sees, or -1. */
int leftovers_open_queues(void);

/* Whether there is a process or a stand-in, apart from pid 1, the program and its parent. */
int leftovers_have_process(const struct program *program);

/* Looks for files, IPC objects and used network devices. Whatever cannot be read counts as a leftover. */
int leftovers_are_absent(int queues);

/* Returns the PID that the job has handed out last, or 0. */
uint64_t leftovers_last_pid(void);

#endif
