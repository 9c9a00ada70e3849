/*
 * The file that tells this agent and the next one about the guard. Its text ends at a NUL, and has these lines:
 * `guard PID START`, `hold REASON PATH` while a thread is held, and `stopped PID` for each stopped process.
 */
#ifndef GUARD_STATE_H
#define GUARD_STATE_H

/* Exits if another guard has the file. */
void state_open(void);

/* Records why a thread is held, unless another one already is. @param reason `instruction`, or the name of a trait */
void state_hold(const char *reason, const char *path);

void state_clear_hold(void);

void state_write(void);

#endif
