/* Forwards the caller's stdin, and its other input descriptors, to the job. */
#ifndef PLUMPOS_INPUTS_H
#define PLUMPOS_INPUTS_H

#include <stdint.h>

/*
 * Starts reading the channel's descriptor. At first a pipe is consumed only as far as the job reads it, so that the
 * first job of a shell loop does not swallow the loop's input.
 */
void inputs_open(int channel);

/* Whether the channel's descriptor should be polled now. */
int inputs_wanted(int channel);

void inputs_read(int channel);

/*
 * Returns the read error of an input of which the job has taken all bytes before that error, or 0. The job's pipe
 * cannot carry the error, so the job sees an ordinary end of file there.
 */
int inputs_error(void);

/* The state of an input in a checkpoint. */
struct saved_input {
	uint64_t bytes; /* the job has got this many */
	int is_over;
	int error; /* the read error that ended it, 0, or -1 if the job's shim cannot store one */
};

/*
 * Skips the first bytes of the input, which a resumed job has already got. If the job's input is over, nothing is read
 * at all. Returns -1 if the descriptor cannot have these bytes.
 */
int inputs_resume(int channel, struct saved_input saved);

/* Whether an input has ended before the bytes to skip. */
int inputs_are_short(void);

/* Removes from the pipe what the job has acknowledged. */
void inputs_taken(int channel);

/* Closes the input, because the job has closed its end. */
void inputs_close(int channel);

/* Moves the offset of each file to where the job stopped reading. Only the first call acts. */
void inputs_finish(void);

#endif
