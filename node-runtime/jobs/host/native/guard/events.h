/* Handles the stops of the traced threads, and the signals to this process. */
#ifndef GUARD_EVENTS_H
#define GUARD_EVENTS_H

#include "threads.h"

/* What the agent has asked for (watch.h). */
extern struct orders {
	int must_leave, must_give_up;
	pid_t freezer;
} orders;

/* While it is set, a dismissed thread stays traced. */
extern int events_keep_all;

/* Makes this process take its signals in `events_next`. */
void events_take_signals(void);

/* Handles one status of waitpid. Entries of the table can move. */
void events_handle(pid_t tid, int status);

/* Handles a status or a signal, and waits for one for at most this long. */
void events_next(long ms);

/* Lets the parked threads of one process run for a moment. Held threads stay. */
void events_run_briefly(pid_t process);

/* These take a process, or 0 for all. The first brings each thread into an interrupt stop, and keeps it there. */
void events_park(pid_t process);

/* Resumes the parked threads. Held threads stay, and so do those of stopped processes unless one is named. */
void events_unpark(pid_t process);

/* Detaches the parked threads. */
void events_detach(pid_t process);

/* Stops every parked thread as SIGSTOP does, and detaches it. */
void events_leave_stopped(void);

#endif
