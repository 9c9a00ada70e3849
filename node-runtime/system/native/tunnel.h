/*
 * The tunnel carries a job's connections to its home's local services inside the job stream, so they survive a
 * migration. The shim accepts a connection, and the deputy, which runs as the user, connects to the service. It also
 * carries the connections of a captured process, whose real sockets stay with the deputy.
 * A message is u8 type, u8 connection, u16le payload length, payload.
 */
#ifndef PLUMPOS_TUNNEL_H
#define PLUMPOS_TUNNEL_H

#include <poll.h>

#include "stream.h"

enum {
	MAX_CONNECTIONS = 128,
	PORT_SSH_AGENT = 0, /* stands for the socket of the user's ssh-agent */
};

/* One end of the tunnel. */
struct tunnel_end {
	struct source *out;
	struct sink *in;
	/* The deputy's: returns a non-blocking socket to the service, or -1 to refuse. */
	int (*connect)(unsigned port);
	/* The shim's: receives the complete list of ports to listen on. */
	void (*listen)(const unsigned *ports, size_t count);
};

void tunnel_open(struct tunnel_end end);

/* Resets all connections, and starts both channels at offset 0. Both ends do so after a job was resumed. */
void tunnel_reset(void);

/* Whether the tunnel has capacity for another connection. */
int tunnel_has_room(void);

/* Takes an accepted, non-blocking socket. Call it only if the tunnel has room. */
void tunnel_add(int fd, unsigned port);

/* Takes a socket that the job has had from its start. Both ends adopt theirs in the same order, before any other. */
void tunnel_adopt(int fd);

/* Whether a program has sent descriptors over a connection, which was reset because they cannot follow. */
int tunnel_has_lost_descriptors(void);

/* Tells the shim which ports to listen on. Returns 0 if the list cannot be queued now. */
int tunnel_send_ports(const unsigned *ports, size_t count);

/* Handles a frame of the incoming channel. Returns 0, or -1 for a protocol violation. */
int tunnel_frame(const struct stream_frame *frame);

/* Whether all that the job's sockets hold has been read. Ask only when no task of the job is left. */
int tunnel_is_read(void);

/* Whether all received data has been written to its sockets. */
int tunnel_is_delivered(void);

/* tunnel_poll fills in up to MAX_CONNECTIONS entries and returns their count. tunnel_move acts on the results. */
int tunnel_poll(struct pollfd *fds);
void tunnel_move(const struct pollfd *fds);

#endif
