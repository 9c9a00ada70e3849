/* The commands that prepare a migration to an unlike CPU. */
#ifndef GUARD_ADAPT_H
#define GUARD_ADAPT_H

/* Prints `TRAIT PATH` for the traits of each process. The job keeps running. */
int scan_job(void);

/*
 * Stops the job at a safe point, patches it for the target, and leaves it stopped in any case. Prints `adapted`,
 * `forbidden TRAIT PATH` or `refused REASON`. A job that is patched only in part still works on this CPU.
 */
int adapt_job(void);

#endif
