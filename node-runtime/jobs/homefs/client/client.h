/* The client, which answers the FUSE mounts on a host and forwards what it cannot answer itself. */
#ifndef HOMEFS_CLIENT_H
#define HOMEFS_CLIENT_H

#include <netinet/in.h>
#include <sys/types.h>

/* Runs until it is killed or its server is gone. `directory` names its control socket. */
void client_run(const struct sockaddr_in6 *server, uid_t uid, const char *directory) __attribute__((noreturn));

#endif
