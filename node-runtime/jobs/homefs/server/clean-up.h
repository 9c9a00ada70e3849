/* Decides what a job may still do after one of its writes has failed. See docs/internals/fences.md.
 */
#ifndef HOMEFS_CLEAN_UP_H
#define HOMEFS_CLEAN_UP_H

#include "job-records.h"
#include "request.h"

/* Whether the request, which changes a file, only cleans up, takes a lock or writes to the job's stderr. */
int clean_up_includes(const struct request *request, const struct job_record *job);
/* Call it after each request, to record which job has made a file. */
void clean_up_note(const struct request *request, int result);

#endif
