/* Executes a program without an agent, as inside a job. Both functions return an exit status only if that fails. */
#ifndef PLUMPOS_RUN_HERE_H
#define PLUMPOS_RUN_HERE_H

int run_here(char **program);

/* Executes it in a daemon, whose PID the original process prints. */
int detach_here(char **program);

#endif
