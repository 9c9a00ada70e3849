/* Inspects the job's other tasks, as /proc shows them to pid 1. */
#ifndef SHIM_OTHERS_H
#define SHIM_OTHERS_H

/* Whether a task in this terminal's foreground process group is waiting for input. */
int others_read(int terminal);

/* The caller inherits their children. Unlike kill(-1), this spares the processes that are not the job's own. */
void others_kill_children(void);

#endif
