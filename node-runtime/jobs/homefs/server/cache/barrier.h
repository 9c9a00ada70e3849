/* After a barrier, the host sees every earlier change at home. See "The rule" in docs/internals/files.md. */
#ifndef HOMEFS_BARRIER_H
#define HOMEFS_BARRIER_H

enum barrier_extent { ALL_FILES, INSTALLED_FILES };

/* Invalidates all of these that may have changed before now. */
void barrier_run(enum barrier_extent extent);

/* Updates the nodes on which home has mounted or unmounted something, as far as its mounts have been read. */
void barrier_update_mounts(void);

#endif
