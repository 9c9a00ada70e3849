/* Records the files to which a job of a detached sweep appends, because a repeat of the job would append again. */
#ifndef HOMEFS_APPENDS_H
#define HOMEFS_APPENDS_H

#include "../request.h"

/* Call it before a request runs. If the record cannot be written, the write fails. */
void appends_check(const struct request *request);

/* Call it after each request. */
void appends_note(const struct request *request, int result);

#endif
