/* Keeps single jobs from changing home's files. See docs/internals/fences.md. */
#ifndef HOMEFS_FENCE_H
#define HOMEFS_FENCE_H

#include "handles.h"

/* The server takes no request and grants no lock, because a signal must reach a job first. */
extern int fence_holds_host;

/*
 * Replaces home's restrictions by the words in the file, each of which ends with a NUL. Returns 0 or an errno.
 *   hold      See fence_holds_host.
 *   job=ID    Home has given up this job. It changes nothing, and loses its locks.
 *   task=TID  A signal has killed this task. The changes that it has asked for so far are dropped.
 */
int fence_restrict(int fd);

/* Returns the errno with which a decoded request is refused, or 0. Writes and writebacks have their own checks. */
int fence_check(const struct request *request);
int fence_check_write(const struct request *request, const struct handle *handle);
/* The jobs of a host share mapped pages, so this is the error of any job that may have the file mapped. */
int fence_check_writeback(const struct node *node);
int fence_has_given_up(uint32_t job);
/* Whether the request's task was killed while the request was waiting on the host. */
int fence_has_killed(const struct request *request);

/* Call it as root. The user's servers name a job in this file if it goes on trying after a failed write. */
void fence_open_reports(const char *path);

#endif
