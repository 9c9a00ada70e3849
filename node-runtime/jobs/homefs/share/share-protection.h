/* The protection of server/protection.h for the paths of /mfs, which always has Debian's settings. */
#ifndef HOMEFS_SHARE_PROTECTION_H
#define HOMEFS_SHARE_PROTECTION_H

/*
 * Whether someone else may have put this file or link in the caller's way: it is in a sticky directory that others can
 * write to, and belongs to neither the caller nor the directory's owner.
 */
int is_planted(int fd, const char *path);

/* Whether the caller owns the file, or can read and write it. */
int may_link(int fd);

#endif
