/* Warnings that the deputy prints while its job runs. */
#ifndef PLUMPOS_WARNINGS_H
#define PLUMPOS_WARNINGS_H

/* Prints one line, or holds it back if stderr is a file that the job writes at an offset of its own. */
void warnings_add(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Passes the warning to the batch, which prints it once for all its jobs. Outside a batch it is added here. */
void warnings_raise(const char *text);

/* Prints the lines that were held back. Call it when the job writes no more. */
void warnings_flush(void);

/* Moves to the end of stderr, so that a message does not overwrite what the job has written to that file. */
void warnings_seek_end(void);

/* The end of a line on stderr. A terminal gets CR LF, because it may be in raw mode. */
const char *warnings_line_end(void);

#endif
