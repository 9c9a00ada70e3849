/* Brings a thread to a place at which its process can be patched and its registers can change their layout. */
#ifndef GUARD_SAFE_POINT_H
#define GUARD_SAFE_POINT_H

#include "process.h"
#include "threads.h"
#include "trampolines.h"

/*
 * Steps the parked thread out of glibc if needed. Returns NULL, or why the place is not safe. It can handle a stop of
 * the thread, and so move entries of the table.
 */
const char *reach_safe_point(const struct process *process, const struct loader *loader, pid_t tid);

#endif
