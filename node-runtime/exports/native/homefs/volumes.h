/* Accepts the file systems that the server offers, and refuses those that a host must never reach. */
#ifndef HOMEFS_VOLUMES_H
#define HOMEFS_VOLUMES_H

#include "protocol.h"

/* Where each volume is mounted at home. */
extern char *volume_paths[MAX_VOLUMES];

/*
 * Takes over the descriptor of a mount. Returns 0 or an errno, which is EMEDIUMTYPE unless the file system holds
 * ordinary files, and EXDEV if it is this machine's /dev or /run.
 */
int volume_add(unsigned volume, int root, const char *path);

#endif
