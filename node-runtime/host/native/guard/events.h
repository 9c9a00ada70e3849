/* Handles the stops of the traced threads. */
#ifndef GUARD_EVENTS_H
#define GUARD_EVENTS_H

#include "threads.h"

/* Handles one status of waitpid. Entries of the table can move. */
void events_handle(pid_t tid, int status);

/* Waits for one status, and handles it. Returns -1 if no thread is left, and 0 otherwise, also after a signal. */
int events_next(void);

/* Lets the parked threads of one process run for a moment. Held threads stay. */
void events_run_briefly(pid_t process);

/* Brings every thread into an interrupt stop, and keeps it there. */
void events_park_all(void);

/* Resumes the parked threads of one process, even if it is stopped, or those of all running ones for 0. Held threads
 * stay. */
void events_unpark(pid_t process);

/* Stops every parked thread as SIGSTOP does, and detaches it. */
void events_leave_stopped(void);

#endif
