/* Logs what the deputy writes to a file as stdout, once the job has a checkpoint. See docs/internals/undo.md. */
#ifndef PLUMPOS_OUTPUT_LOG_H
#define PLUMPOS_OUTPUT_LOG_H

#include <stdint.h>

void output_log_open(const char *job);

/* `position` is that of the next byte in the job's output. */
void output_log_before_write(int fd, uint64_t position, uint64_t length);
void output_log_after_write(int fd);

/* After a success, no resume may take the job's results back. */
void output_log_close(int has_succeeded);

#endif
