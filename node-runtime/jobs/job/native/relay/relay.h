/* Limits and paths of the relay. */
#ifndef RELAY_H
#define RELAY_H

enum {
	MAX_LINE = 512,
	PIECE = 64 * 1024,
	GREETING_MS = 10000, /* the time for a new connection to send its greeting and be routed */
	RECHECK_MS = 1000,   /* a waiting deputy's route is read again this often, in case a `close` was lost */
	MAX_UNGREETED = 256, /* connections that have not sent their greeting */
};

#ifndef RELAY_DIR
#define RELAY_DIR "/run/plumpos/relay"
#endif

#endif
