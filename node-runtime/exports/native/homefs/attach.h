/* The commands with which root gives further volumes to a running server or client. */
#ifndef HOMEFS_ATTACH_H
#define HOMEFS_ATTACH_H

/* Gives the server the mount at the path, without the mounts below it. It must still have this id in mountinfo. */
void attach_to_server(const char *port, unsigned volume, unsigned mount_id, const char *path);

/* Mounts the volume at DIRECTORY/VOLUME for the client of that directory, unless it is mounted. */
void attach_to_client(const char *directory, unsigned volume, int is_file);

/* Returns when the host sees every earlier change at home. Volume 0 must be mounted. */
void attach_await_changes(const char *directory);

#endif
