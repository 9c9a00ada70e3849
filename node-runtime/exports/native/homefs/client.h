/* The client, which mounts the volumes on a host and forwards what it cannot answer itself. */
#ifndef HOMEFS_CLIENT_H
#define HOMEFS_CLIENT_H

#include <netinet/in.h>
#include <sys/types.h>

/* Prints `mounted`, and then a record for each write that failed late. Exits when all volumes are unmounted. */
void client_run(const struct sockaddr_in6 *server, uid_t uid, char **mount_points) __attribute__((noreturn));

#endif
