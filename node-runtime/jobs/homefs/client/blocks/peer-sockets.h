/* Transfers with a deadline, on the non-blocking sockets between hosts. */
#ifndef HOMEFS_PEER_SOCKETS_H
#define HOMEFS_PEER_SOCKETS_H

#include <stddef.h>

/* A host has this long for an answer, and then for its data. A slower one is skipped. */
enum { PEER_TIMEOUT_MS = 2000 };
/* A holder closes a connection that has been unused for this long. */
enum { PEER_IDLE_MS = 10000 };

/* These return -1 unless all bytes are transferred in time. */
int peer_send(int fd, const void *bytes, size_t length);
int peer_receive(int fd, void *bytes, size_t length, long timeout_ms);

/* Returns a TCP socket without Nagle's delay, which its accepted connections inherit. */
int peer_socket(int flags);

#endif
