/* Between a user's jobs, the host has no access and keeps only the system files that anybody may read. */
#ifndef HOMEFS_REST_H
#define HOMEFS_REST_H

extern int is_resting;

/* Returns 0, or EBUSY if the host still has a file open. */
int rest_begin(void);

/* The next barrier finds what has changed meanwhile. */
void rest_end(void);

#endif
