/* Opens the file systems that the server offers, and refuses those that a host must never reach. */
#ifndef HOMEFS_VOLUMES_H
#define HOMEFS_VOLUMES_H

/* Returns a copy of the mount at the path, without the mounts below it. It needs root. */
int volume_open(const char *path);

/* Ends the process unless the file system holds ordinary files. Call it as the user, whom a FUSE mount may require. */
void volume_check(int root, const char *path);

/* Whether inotify sees every change. It misses those that are made behind a FUSE or network mount. */
int volume_reports_changes(int root);

#endif
