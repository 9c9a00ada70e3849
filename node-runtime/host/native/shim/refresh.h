/* Makes a new job see what has changed at home, although it shares its NFS caches with the user's other jobs. */
#ifndef SHIM_REFRESH_H
#define SHIM_REFRESH_H

/*
 * Drops the cached names of this mount namespace's NFS mounts. Cached file contents stay. Mounts that cache failed
 * lookups are left alone unless `all` is set. Returns -1 if a mount could not be refreshed.
 */
int refresh_mounts(int all);

/*
 * Fetches the attributes of what the processes in these cgroups keep in use, because refresh_mounts cannot drop those
 * names. It must come first. `cgroups` are directories, separated by tabs.
 */
void refresh_held(char *cgroups);

#endif
