/* The server, which gives one host access to home's files as one user. */
#ifndef HOMEFS_SERVER_H
#define HOMEFS_SERVER_H

#include <netinet/in.h>
#include <sys/types.h>

struct account {
	uid_t uid;
	/* The first is the primary group. */
	gid_t *groups;
	size_t group_count;
};

/* Prints `listening PORT`, and serves until it is killed. Its death releases the host's locks and ends its writes. */
void server_run(const struct sockaddr_in6 *address, const struct account *account, char **paths)
	__attribute__((noreturn));

/* Prepares to serve the directories or files that these O_PATH descriptors refer to. It changes the directory. */
void server_start(const int *roots, unsigned count);

#endif
