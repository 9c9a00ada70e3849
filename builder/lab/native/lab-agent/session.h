/* A session is one program or socket connection that the host requested. */
#ifndef LAB_SESSION_H
#define LAB_SESSION_H

#include <poll.h>
#include <stdint.h>
#include <sys/types.h>

#include "frame.h"

struct session {
	struct session *next;
	uint32_t id;
	pid_t pid;   /* 0 for a connection, or once the program is reaped */
	int in;      /* stdin of the program, terminal or socket; -1 when closed */
	int out;     /* -1 after its end; equal to `in` for a terminal or socket */
	int err;
	int status;  /* the status for FRAME_EXIT */
	int tty;
	int ended;   /* the program has exited, or there is none */
	long long grace; /* 0 until the exit, then the deadline for terminal output (monotonic ms) */
	size_t late; /* bytes of output since the exit */
	int eof;     /* close stdin once the buffered input is written */
	size_t waiting;
	unsigned char stdin_bytes[STDIN_WINDOW];
};

/* Starts what an exec or connect frame requests. Returns NULL after reporting a failure to the host. */
struct session *session_exec(int port, const struct frame *frame);
struct session *session_connect(int port, const struct frame *frame);

/* Handles any other frame for a session. */
void session_frame(struct session *session, const struct frame *frame);

/* Fills in the session's poll entries and returns their count, which is at most 3. */
int session_poll(const struct session *session, struct pollfd *fds);

/* Forwards bytes in both directions without blocking. Returns -1 if the port is gone. */
int session_forward(struct session *session, int port);

/* True once no more output can come, so the exit status can be sent. */
int session_is_finished(const struct session *session);

/* Records the wait status of the session's reaped program. */
void session_ended(struct session *session, int wait_status);

/* Kills the program if it still runs, closes all descriptors and frees the session. */
void session_free(struct session *session);

#endif
