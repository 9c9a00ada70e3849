/* The status with which a deputy ends. A job whose input or output was lost must not count as successful. */
#ifndef PLUMPOS_FINAL_STATUS_H
#define PLUMPOS_FINAL_STATUS_H

enum { GIVEN_UP = 125 };

/* Takes the program's status and returns the deputy's, both as in wait(2). It prints what was lost. */
int final_wait_status(int wait_status);

#endif
