/* Tells the agent how a job has ended, and takes its verdict. */
#ifndef PLUMPOS_END_REPORT_H
#define PLUMPOS_END_REPORT_H

#include "ask.h"

/* Takes the shim's figures, which the following reports pass on. */
void ask_note_usage(unsigned long long cpu_ms, unsigned long long resident_kb);

/* Reports the raw wait status to the agent. With `keep_trying`, retries for up to five minutes. */
void ask_ended(const struct job *job, int wait_status, int keep_trying);

/* Reports the status of a program whose background processes run on. The calling process becomes the job's deputy. */
unsigned char ask_outlived(const struct job *job, int wait_status);

/* Returns the exit status of a job whose program has ended with 0. Call it after ask_ended. */
int ask_status_after_success(void);

/* Makes ask_ended do nothing, because another process has become the deputy. Its ask_outlived gives the verdict. */
void ask_hand_over(unsigned char verdict);

/* The job's host has reported that a note at home fails the job. */
void ask_expect_failure(void);

/* Whether that has happened, or the deputy itself fails the job. */
int ask_expects_failure(void);

/* Fails the job, and prints why. */
void ask_note_refusal(const char *text);

/* Tells the agent of that, so that no checkpoint hides it. Returns the time in ms until the next call is due, or -1. */
long ask_report_refusal(const struct job *job);

#endif
