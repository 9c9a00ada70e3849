/* Forwards the caller's stdin to the job. */
#ifndef PLUMPOS_STDIN_H
#define PLUMPOS_STDIN_H

#include "../common/stream.h"

/*
 * Starts reading `fd`. At first a pipe is consumed only as far as the job reads it, so that the first job of a shell
 * loop does not swallow the loop's input.
 */
void stdin_open(struct source *source, int fd);

/* Whether stdin should be polled now. */
int stdin_wanted(const struct source *source);

void stdin_read(struct source *source);

/* Removes from the pipe what the job has acknowledged. */
void stdin_taken(struct source *source);

/* Moves a file's offset to where the job stopped reading, after it exits or closes stdin. Only the first call acts. */
void stdin_finish(const struct source *source, int fd);

#endif
