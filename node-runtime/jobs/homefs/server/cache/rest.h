/* Between a user's jobs, the host keeps its cache but has no access. */
#ifndef HOMEFS_REST_H
#define HOMEFS_REST_H

extern int is_resting;

/* Returns 0, or EBUSY if the host still has a file open. */
int rest_begin(void);

/* The next barrier finds what has changed meanwhile. */
void rest_end(void);

#endif
