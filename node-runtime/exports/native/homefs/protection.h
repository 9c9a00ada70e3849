/*
 * The protection that Debian's fs.protected_symlinks, fs.protected_regular and fs.protected_hardlinks give to /tmp
 * (proc_sys_fs(5)). The caller's kernel cannot apply it, because it leaves the permissions of /mfs to the server.
 */
#ifndef HOMEFS_PROTECTION_H
#define HOMEFS_PROTECTION_H

/*
 * Whether someone else may have put this file or link in the caller's way: it is in a sticky directory that others can
 * write to, and belongs to neither the caller nor the directory's owner.
 */
int is_planted(int fd, const char *path);

/* Whether the caller owns the file, or can read and write it. */
int may_link(int fd);

#endif
