/* Gives home a stand-in for each process whose PID its job writes, and a job those that home sends. */
#ifndef HOMEFS_JOB_PIDS_H
#define HOMEFS_JOB_PIDS_H

#include "../protocol.h"

/* Call it before a request is sent. Returns whether that writes a PID of the caller's job. */
int job_pids_note_request(const struct fuse_in_header *head);

/* Takes a FRAME_PROCESS. */
void job_pids_receive(const struct frame *frame, const void *payload);

#endif
