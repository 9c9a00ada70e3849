/* After a barrier, the host sees every earlier change at home. See "The rule" in docs/internals/files.md. */
#ifndef HOMEFS_BARRIER_H
#define HOMEFS_BARRIER_H

/* Invalidates all that may have changed before now. */
void barrier_run(void);

#endif
