/* Keeps a confined server from opening any file outside of its rules. */
#ifndef HOMEFS_LANDLOCK_H
#define HOMEFS_LANDLOCK_H

/* Returns the version of the kernel's Landlock. It ends the process if that cannot confine a server. */
long landlock_version(void);

/* It cannot be undone, and holds only for the threads that start later. Both directories stay writable. */
void landlock_restrict_self(int notes, int logs);

#endif
