/* Translates the pid of a job's task. */
#ifndef PLUMPOS_PID_INSIDE_H
#define PLUMPOS_PID_INSIDE_H

/* Returns a task's pid in its innermost namespace, or -1 if it is gone. */
int pid_inside(const char *pid);

#endif
