/* Gives a job a stand-in for each live process whose PID it can read in a small file, a link or a directory. */
#ifndef HOMEFS_READ_PIDS_H
#define HOMEFS_READ_PIDS_H

#include "../request.h"

/* Call it after each request, before its reply. */
void read_pids_note(const struct request *request, int result);

/* The host gets this text as the whole of a file. */
void read_pids_in_file(const struct node *node, const char *text, size_t length);

/* The job has these PIDs from elsewhere. */
void read_pids_show(uint32_t job, const uint32_t *pids, size_t count);

#endif
