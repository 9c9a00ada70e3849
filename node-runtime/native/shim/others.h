/* Inspects the job's other tasks, as /proc shows them to pid 1. */
#ifndef SHIM_OTHERS_H
#define SHIM_OTHERS_H

/* Whether tasks remain in the program's session. Daemons have a session of their own. */
int others_in_session(void);

/* Whether a task in this terminal's foreground process group is waiting for input. */
int others_read(int terminal);

#endif
