/* Answers the requests for mounts that a job does not get. See docs/internals/unreached.md. */
#ifndef HOMEFS_UNSERVED_H
#define HOMEFS_UNSERVED_H

#include "../request.h"

/* Whether the decoded request is for unserved_run. The root of a volume that home has not offered stands for /. */
int unserved_includes(const struct request *request);

operation unserved_run;

/* Fails the request's job, which has tried to open or to change a covered node. */
void unserved_note_refusal(const struct request *request, struct node *covered);

#endif
