/* The requests and answers on the agent's run socket. */
#ifndef PLUMPOS_RUN_SOCKET_H
#define PLUMPOS_RUN_SOCKET_H

#include "native/text.h"

enum {
	FAILED = 125, /* a failure of PlumpOS, not of the program */
	MAX_RETRY_MS = 2000,
	MAX_LINE = 8448, /* holds a path as hexadecimal digits */
};

/* These return -1 if the agent is gone. */
int send_all(int fd, const void *bytes, size_t length);
int send_request(int fd, const struct text *request);

/* Reads one line without its newline. Returns -1 if the agent is gone or the line is too long. */
int read_line(int fd, char *line);

#endif
