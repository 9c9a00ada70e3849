/* Manages the caller's terminal while the job has one of its own. */
#ifndef PLUMPOS_TERMINAL_H
#define PLUMPOS_TERMINAL_H

#include "native/stream.h"
#include "local.h"

/* Switches the terminal to raw mode, if we are in the foreground and no other process may be reading it. */
void terminal_make_raw(struct local *local);

/* Restores the terminal's settings. Returns 1 if it was in raw mode. */
int terminal_restore(struct local *local);

/* Call after SIGCONT. If we were stopped from outside, the shell has reset the terminal's settings. */
void terminal_continued(const struct local *local);

/* Encodes the window size for STREAM_WINDOW. Returns 0 if there is no terminal. */
int terminal_window(const struct local *local, unsigned char bytes[8]);

/* Whether we are in the terminal's foreground process group. */
int terminal_is_ours(const struct local *local);

/* Whether another deputy has put the terminal in raw mode, and will restore it. */
int terminal_is_taken(const struct local *local);

/* Records how the program now reads its terminal, as stream_mode bits. */
void terminal_mode(struct local *local, int mode);

/* Whether keys may be read now. That is not so in the background, or while a pager in the pipeline has the terminal. */
int terminal_readable(const struct local *local);

/* Reads typed input if that is still allowed. `events` are those of poll(2). */
void terminal_read(struct local *local, struct source *keys, short events);

#endif
