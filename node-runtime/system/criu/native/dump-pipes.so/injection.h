/*
 * Ends the job if CRIU dies while a task has foreign code, registers or a foreign signal mask. The kernel would release
 * such a task, and it would crash or go on with a wrong state, while its parent might still end with status 0. For
 * those moments the job's PID 1 gets PTRACE_O_EXITKILL, so the kernel kills the whole job instead. CRIU's parasite
 * restores its task by itself when CRIU dies, so the long parts of a dump do not count.
 */
#ifndef DUMP_INJECTION_H
#define DUMP_INJECTION_H

#include "native/tracing/tracee.h"

#pragma GCC visibility push(hidden)

/* Notes a stopped process. The first one is the job's PID 1. */
void injection_note_stop(pid_t pid);

/* Marks the begin or the end of another such moment: a call that a freeze has cut short, or the repair of a socket. */
void injection_set_own(int is_under_way);

/* Returns the ptrace options that this process must keep during an injection. */
long injection_options(pid_t pid);

/* Executes one of CRIU's ptrace requests, and follows its injections. */
long injection_ptrace(long request, pid_t tid, uint64_t address, void *data);

#pragma GCC visibility pop

#endif
