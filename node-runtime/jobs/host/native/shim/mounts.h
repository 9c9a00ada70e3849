/* Sets up a job's mounts in its own mount namespace. */
#ifndef SHIM_MOUNTS_H
#define SHIM_MOUNTS_H

#include "spec.h"

/* Creates the mounts below spec->root, in order. Returns -1 with errno, and `*what` names the one that failed. */
int mounts_make(const struct spec *spec, const char **what);

/* Makes this mount point the root, and detaches the old root. */
int mounts_enter(const char *root);

#endif
