/* Continues the processes that CRIU has left stopped, without signals that tell them of the stop. */
#ifndef PLUMPOS_CONTINUE_H
#define PLUMPOS_CONTINUE_H

/* Sends SIGCONT to each process, and discards it and the SIGCHLD for these stops. Returns 0. */
int continue_unnoticed(char **pids);

#endif
