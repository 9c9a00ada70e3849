/* Holds threads with ptrace, and makes them execute system calls. */
#ifndef CAPTURE_TASK_H
#define CAPTURE_TASK_H

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/user.h>

#include "failure.h"
#include "native/process-stat.h"

enum { PAGE = 4096, SCRATCH_BYTES = 16 * PAGE, MAX_SPECIALS = 4 };

/* A stopped thread, with the registers and the signal mask with which it would resume. */
struct task {
	pid_t tid;
	struct user_regs_struct regs;
	uint64_t blocked;
	struct space *space;
};

/* A range of addresses. */
struct range {
	uint64_t start, end;
};

/* The address space of a traced process. */
struct space {
	int memory;       /* /proc/PID/mem */
	int is_original;  /* it must survive the death of this program at any moment */
	uint64_t site;    /* the address of a syscall instruction, or of the place for one */
	uint64_t scratch; /* SCRATCH_BYTES for the arguments of calls, or 0 */
	struct range specials[MAX_SPECIALS]; /* the vDSO's data pages, and last its code */
	int special_count;
};

/* The result of PTRACE_GET_RSEQ_CONFIGURATION. `area` is 0 if the thread has registered none. */
struct rseq_registration {
	uint64_t area;
	uint32_t size, signature, flags, padding;
};

/* Opens /proc/PID/NAME, or fails. */
int proc_open(pid_t pid, const char *name, int flags);

/* Returns the allocated text of /proc/PID/NAME, or NULL. */
char *proc_read(pid_t pid, const char *name);

/* Returns a numeric field of /proc/PID/stat, or 0. */
uint64_t read_stat(pid_t pid, enum stat_field field);

/* Returns the task's next wait status, or -1 after a timeout. */
int task_wait(pid_t tid);

/* Records the registers and the signal mask of a task that has stopped. */
void task_load(struct task *task, pid_t tid, struct space *space);

/* Gives the task its recorded registers and signal mask. Returns 0 or -1. */
int task_store(const struct task *task);

struct rseq_registration rseq_of(const struct task *task);

/* Reads a pending signal of the thread itself or of its whole process, and leaves it there. Returns 0 after the last. */
enum signal_queue { QUEUE_OF_THREAD, QUEUE_OF_PROCESS };
int task_peek_signal(const struct task *task, enum signal_queue queue, uint64_t index, siginfo_t *info);

/* Opens the address space of a process, again after an exec. */
void space_open(struct space *space, pid_t pid, int is_original);

void space_read(const struct space *space, uint64_t at, void *bytes, size_t length);
void space_write(const struct space *space, uint64_t at, const void *bytes, size_t length);

/* Makes the task execute a system call. Returns its result or -errno. Missing arguments are 0. */
long task_syscall(struct task *task, long number, const uint64_t args[6]);
#define task_call(task, number, ...) task_syscall(task, number, (const uint64_t[6]){ __VA_ARGS__ })

/* Returns the host's id of the task that the last successful fork or clone call created, once that task has stopped. */
pid_t task_created(void);

/* Maps the scratch area, at `at` unless that is 0. */
void scratch_map(struct task *task, uint64_t at);
void scratch_unmap(struct task *task);

/* Returns the first 8 bytes of the task's scratch area. */
uint64_t scratch_value(const struct task *task);

/* Copies the first bytes of one task's scratch area to the other's. */
void scratch_copy(const struct task *from, const struct task *to, size_t length);

/*
 * Makes the task execute `path`, and leaves it stopped at the new program's entry with all signals blocked. `args` ends
 * with NULL, and `variable` is the whole environment or NULL. Needs the scratch area. Returns 0 or -errno.
 */
long task_exec(struct task *task, const char *path, char *const *args, const char *variable);

#endif
