/* Keeps single jobs from changing home's files. See docs/internals/fences.md. */
#ifndef HOMEFS_FENCE_H
#define HOMEFS_FENCE_H

#include "handles.h"

/*
 * Replaces the list of the jobs that home has given up. They change nothing, and lose their locks. The file has
 * `job=ID` and a NUL for each. Returns 0 or an errno.
 */
int fence_restrict(int fd);

/* Returns the errno with which a decoded request is refused, or 0. Writes and writebacks have their own checks. */
int fence_check(const struct request *request);
int fence_check_write(const struct request *request, const struct handle *handle);
/* The jobs of a host share mapped pages, so this is the error of any job that may have the file mapped. */
int fence_check_writeback(const struct node *node);
/* Call it after each request. */
void fence_note(const struct request *request, int result);
int fence_has_given_up(uint32_t job);

/* Call it as root. The user's servers name a job in this file if it has failed, and might never end by itself. */
void fence_open_reports(const char *path);
/* Home terminates the job if this is repeated for a few seconds. */
void fence_report_stuck(uint32_t job);

#endif
