/* Hides what lies underneath home's mounts. A volume has no mounts below it, so it would show that. */
#ifndef HOMEFS_COVERED_H
#define HOMEFS_COVERED_H

#include "cache/nodes.h"

/* `mount_id` is that of the mount which contains the volume's path. Returns 0 or an errno. */
int covered_add_volume(unsigned volume, unsigned mount_id, const char *path);

/* Whether a mount lies on the file of this descriptor, which has the name `text`. */
int covered_test(unsigned volume, int fd, const char *text);

/* It reports each change of home's mounts once, with POLLPRI. Whoever sees that calls covered_reload. */
extern int covered_table_fd;
void covered_reload(void);

/* Returns the mount point above a path at home. It is valid until the mounts are read again. */
const char *covered_mount_of(const char *path);

/* Whether something is mounted on the path or below it. */
int covered_leads_to_mount(const char *path);

/* Returns whether the mount points that were read have changed since the last call. */
int covered_take_change(void);

/* Like covered_test, but with the mounts as they were last read. It opens the node only if that is necessary. */
int covered_test_node(struct node *node, const char *text);

#endif
