/* The server for one caller of this member's shared directories (docs/internals/files.md). */
#ifndef HOMEFS_SHARE_SERVER_H
#define HOMEFS_SHARE_SERVER_H

enum { SHARE_SETTINGS = 5 };

/*
 * Serves the connection on descriptor 3 until it ends, or until stdin does. The arguments are the account, the uid and
 * gid that the caller knows herself by, `local` if her ids are those of this machine, this member's address, and three
 * arguments for each share.
 */
void share_server_run(char **args);

#endif
