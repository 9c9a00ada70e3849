/* Starts a session's program. */
#ifndef LAB_SPAWN_H
#define LAB_SPAWN_H

#include "session.h"

/*
 * Starts argv with pipes, with a terminal (EXEC_TTY), or detached with /dev/null as its stdio (EXEC_DETACH). Sets the
 * session's pid, in, out and err. Returns 0, or the errno of the failed step, including the exec.
 */
int spawn_program(struct session *session, char **argv, int flags);

#endif
