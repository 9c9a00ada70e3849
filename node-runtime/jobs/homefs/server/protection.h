/*
 * The protection that fs.protected_symlinks, fs.protected_regular and fs.protected_hardlinks give to /tmp
 * (proc_sys_fs(5)). The caller's kernel cannot apply it, because it leaves the permissions to the server.
 * /mfs has Debian's settings, and homefs those of home.
 */
#ifndef HOMEFS_PROTECTION_H
#define HOMEFS_PROTECTION_H

#include "cache/nodes.h"

/* Whether home's kernel would refuse to follow this link, or to open this file in the directory with O_CREAT. */
int is_protected_in(const struct file_state *file, struct node *directory);

/* The same for the directory of the node's name. */
int is_protected(struct node *node);

#endif
