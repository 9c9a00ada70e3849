/* Unix socket helpers, and the paths of the agent's and the relay's sockets. */
#ifndef PLUMPOS_UNIX_H
#define PLUMPOS_UNIX_H

#define RUN_SOCKET RUN_DIR "/run.sock"
#define RELAY_SOCKET RUN_DIR "/relay.sock"
/* The same services for the processes of jobs. A socket cannot be reached through homefs, so no host can use these. */
#define INNER_RUN_SOCKET INNER_DIR "/run.sock"
#define INNER_RELAY_SOCKET INNER_DIR "/relay.sock"

/* Returns the connected socket, or -1 with errno. */
int unix_connect(const char *path, int flags);

/* Replaces any existing socket at `path`. Returns the listening socket, or -1 with errno. */
int unix_listen(const char *path, unsigned mode);

#endif
