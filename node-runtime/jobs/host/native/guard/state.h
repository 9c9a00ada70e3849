/*
 * The file that tells this agent and the next one about the guard. Its text ends at a NUL, and has these lines:
 * `guard PID START`, `hold URGENCY REASON PATH` while a thread is held, and `stopped PID` for each stopped process.
 */
#ifndef GUARD_STATE_H
#define GUARD_STATE_H

/* Exits if another guard has the file. */
void state_open(void);

/* The job can go on here, cannot go on here, or cannot go on anywhere. */
enum urgency { OPTIONAL, NEEDED, FATAL };

/* Records why the job should leave, unless there is as urgent a report. @param reason `instruction`, or a trait's name
 */
void state_hold(enum urgency urgency, const char *reason, const char *path);

/* That of the current report, or OPTIONAL. */
enum urgency state_urgency(void);

void state_clear_hold(void);

void state_write(void);

#endif
