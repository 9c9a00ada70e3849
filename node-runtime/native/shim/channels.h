/* A job's program, and its stdio as channels of the job stream. */
#ifndef SHIM_CHANNELS_H
#define SHIM_CHANNELS_H

#include <poll.h>
#include <sys/types.h>

#include "../common/stream.h"

extern struct source sources[CHANNELS]; /* OUT, ERR, SCREEN */
extern struct sink sinks[CHANNELS];     /* IN, KEYS, SIGNALS */

struct program {
	pid_t pid;
	int exited, wait_status;
	int alone;          /* no task of the job is left */
	int stopped;        /* the signal that stopped it, or 0 */
	long long changed;  /* when `stopped` changed, in monotonic ms */
};

static inline int is_source(int channel)
{
	return channel >= CHANNEL_OUT && channel <= CHANNEL_SCREEN;
}

void channels_open(void);

/* channels_poll fills in one poll entry per channel, and channels_move acts on the results. */
void channels_poll(struct pollfd fds[CHANNELS]);
void channels_move(const struct pollfd fds[CHANNELS], const struct program *program);

/* Closes a channel whose reader at home is gone. */
void channel_close(struct source *source);

/* Whether all output has been read and sent, after the program's exit. */
int channels_drained(void);

/* Returns the terminal's mode as stream_mode bits. `ask` is a stream_ask. */
int channels_mode(int ask);

/* Reaps children, and records whether the program has exited, stopped or continued. */
void program_collect(struct program *program);

#endif
