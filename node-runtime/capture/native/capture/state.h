/* Reads the kernel's state of an original. */
#ifndef CAPTURE_STATE_H
#define CAPTURE_STATE_H

#include "task.h"
#include "native/process-stat.h"

/* The result of PTRACE_GET_RSEQ_CONFIGURATION. `area` is 0 if the thread has registered none. */
struct rseq_registration {
	uint64_t area;
	uint32_t size, signature, flags, padding;
};

struct rseq_registration rseq_of(const struct task *task);

/* Returns a numeric field of /proc/PID/stat, numbered as in proc(5), or 0. */
uint64_t read_stat(pid_t pid, enum stat_field field);

/* Returns the first 8 bytes of the task's scratch area. */
uint64_t scratch_value(const struct task *task);

/* Copies the first bytes of one task's scratch area to the other's. */
void scratch_copy(const struct task *from, const struct task *to, size_t length);

#endif
