/* The captured processes, each an original with its copy, and the steps that act on them. */
#ifndef CAPTURE_PROCESS_H
#define CAPTURE_PROCESS_H

#include "task.h"

struct process {
	pid_t pid;       /* of the original, and of the copy inside the job */
	int was_stopped; /* by a signal, before it was frozen */
	int is_child_of_thread; /* its parent is not the main thread of a process */
	size_t thread_count;
	struct task *originals, *copies; /* the main thread comes first */
	struct space original, copy;
};

/* All processes, parents before their children. */
extern struct process processes[];
extern size_t process_count;

/* Fails if no such process is frozen. */
struct process *process_with(uint64_t pid);

/* These duplicate a descriptor of an original, and one of the first copy. */
int original_descriptor(const struct process *process, int fd);
int copy_descriptor(int fd);

/* freeze.c: stops a process and its descendants. They must belong to `uid`, and the first must have this start time. */
void freeze_tree(pid_t pid, uint64_t start, uid_t uid);

/* freeze.c: stops the job's placeholder, which becomes the copy of the first process. */
void attach_placeholder(pid_t pid, uint64_t start, uid_t uid);

/* memory.c: makes the copy execute `path`, and empties its address space. `spare` is unused in the original's. */
void memory_reset(struct process *process, char *path, uint64_t spare);

/* memory.c: copies the pages in the range that are not the same as in their file, or that are not zero. */
void memory_copy(struct process *process, struct range range, int is_anonymous);

/* memory.c: makes the copy's pages inaccessible where the original has MADV_GUARD_INSTALL regions. */
void memory_guard(struct process *process);

/* state.c: creates the copy of `child` as a child of the copy of `parent`. */
void state_fork(struct process *parent, struct process *child);

/* state.c: writes what is in the original's pipe `from` to the pipe `to` of the first copy. */
void state_copy_pipe(struct process *process, int from, int to);

/* state.c: copies the threads and all remaining state. Bit n-1 of `handled` is set if signal n has an action. */
void state_copy(struct process *process, uint64_t handled);

/* files.c: writes the contents of the file `source`, which must have this identity, to the copy's descriptor `to`. */
void files_fill(struct process *process, const char *source, uint64_t device, uint64_t inode, int to);

/* sockets.c: writes what the original's socket `from` has not read yet to the socket `to` of the first copy. */
void sockets_copy_queue(struct process *process, int from, int to);

/* sockets.c: gives the socket `to` of the first copy the options of `from`, and shuts it down if that one is. */
void sockets_copy_state(struct process *process, int from, int to);

/* A POSIX timer, with the fields of its struct sigevent. */
struct timer {
	int id, clock, notify, signal, tid;
	uint64_t value;
};

/* timers.c: creates and arms the timer in the copy, whose threads must exist. Timers must come in ascending order. */
void timers_copy(struct process *process, const struct timer *timer);

/* timers.c: sets the timerfd `to` of the first copy like the original's `from`. */
void timers_copy_descriptor(struct process *process, int from, int to);

/*
 * gate.c: makes other processes wait when they open the file of the copy's descriptor, which the original has at `link`
 * in its /proc directory. `server` is the copy's file server, or 0.
 */
void gate_close(struct process *process, int fd, pid_t server, const char *link);

/* gate.c: stops the threads of another process, as far as they can be stopped now. */
void gate_pause(pid_t pid, uint64_t start);

/* settings.c: both need the scratch areas, and refuse what a job cannot have. */
void settings_copy_process(struct task *from, struct task *to);
void settings_copy_thread(const struct process *process, struct task *from, struct task *to);

/* hand-over.c: notes a descriptor of the first original that the deputy needs. */
void hand_over_keep(int fd);

/*
 * hand-over.c: turns the first original into the deputy, and the others into stand-ins. The deputy and the copies then have their
 * scratch areas, and stay stopped until `hand_over_release`.
 */
void hand_over(const char *deputy, char *const *args, const char *variable, const char *name);
void hand_over_release(void);

#endif
