/*
 * The deputy's signals while it waits for its job. A queued job has no program yet, so a signal acts on the deputy.
 * Once the program may be running, the signal is the program's, and stays pending until the deputy can forward it.
 */
#ifndef PLUMPOS_START_SIGNALS_H
#define PLUMPOS_START_SIGNALS_H

/* Blocks the signals, which then act only inside start_signals_wait, and starts the witness. */
void start_signals_open(void);

/* Notes that the job waits. It does so without a witness, because thousands of jobs may be queued. */
void start_signals_queue(void);

/* Notes that the program may run from now on. */
void start_signals_hold(void);

/* Waits until `fd` is readable or the time is over. Either may be -1. */
void start_signals_wait(int fd, long timeout_ms);

/* The signals stay blocked if there is a job. Otherwise the pending ones act now. */
void start_signals_close(int has_job);

#endif
