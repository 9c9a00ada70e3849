/* Makes a new job see what has changed at home, although it shares its NFS caches with the user's other jobs. */
#ifndef SHIM_REFRESH_H
#define SHIM_REFRESH_H

#include "spec.h"

/* Drops the cached names of the mount that `top` refers to. Cached file contents stay. Returns -1 with errno. */
int refresh_mount(int top, unsigned long flags);

/*
 * Fetches the attributes of what the jobs in the `sibling=` cgroups keep in use, because refresh_mount cannot
 * drop those names. It needs the host's /proc, and must come first.
 */
void refresh_siblings(const struct spec *spec);

#endif
