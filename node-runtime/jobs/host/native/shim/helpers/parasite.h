/* Cleans up after a CRIU that was killed during a dump. */
#ifndef SHIM_PARASITE_H
#define SHIM_PARASITE_H

/*
 * Unmaps the code that such a CRIU has left in this process. The next CRIU would try to patch it, because it lies below
 * the code of this static program, and every further dump would fail.
 */
void parasite_unmap(void);

#endif
