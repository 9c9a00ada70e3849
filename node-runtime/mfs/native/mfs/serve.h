/* The file server of one connection. */
#ifndef MFS_SERVE_H
#define MFS_SERVE_H

enum { SERVE_SETTINGS = 7 };

/*
 * The arguments are the uid, gid and comma-separated groups to act as, the uid and gid that the caller knows herself
 * by, `local` if her ids are those of this machine, this member's address, and three arguments for each share.
 */
int serve(char **args);

#endif
