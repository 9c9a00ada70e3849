/* The server, which gives one host access to home's files as one user. */
#ifndef HOMEFS_SERVER_H
#define HOMEFS_SERVER_H

#include <netinet/in.h>

#include "../process.h"

/* Serves the host on the first free port from the given one, until it is killed or the host's client is replaced. */
void server_run(const struct sockaddr_in6 *address, const struct in6_addr *host, const struct account *account)
	__attribute__((noreturn));

/* Prepares for volumes and requests. It changes the directory. Without `caches`, no change is reported. */
void server_start(int caches);

/* Raises the limit on descriptors, which needs root. */
void server_raise_limit(void);

#endif
