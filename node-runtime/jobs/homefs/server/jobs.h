/* What the server knows about each job on its host, and the shim's calls for it. */
#ifndef HOMEFS_JOBS_H
#define HOMEFS_JOBS_H

#include "handles.h"

operation jobs_call;

/* Records that a write to the node has failed after the job took it for done, or with ETXTBSY that it was overwritten.
 */
void jobs_note_unsaved(uint32_t job, const struct node *node, int error);

#endif
