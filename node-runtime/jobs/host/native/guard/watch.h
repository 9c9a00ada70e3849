/*
 * The commands that guard a job. Each returns once the guard runs in the background. Root's SIGUSR1 makes the guard
 * leave the job stopped and exit. Root's SIGUSR2 makes it give up its holds. Root's SIGURG makes it hold all threads
 * until the sender has exited.
 */
#ifndef GUARD_WATCH_H
#define GUARD_WATCH_H

/* Waits at the request's socket for the program of a new job, which connects before its exec. */
int guard_launch(void);

/* Guards a stopped job, and continues these of its processes without their noticing. */
int guard_continue(char **pids);

/* Watches what the job loads on this host, and gives up root. @param attaches as for `become_user` */
void watch_begin(int attaches);

/* Checks the code of all processes, which are stopped. */
void watch_check_all(void);

/* Leaves the job stopped, with its own code. */
void watch_end(void);

#endif
