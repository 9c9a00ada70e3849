/* What the server knows about each job on its host, and the shim's calls for it. */
#ifndef HOMEFS_JOBS_H
#define HOMEFS_JOBS_H

#include "handles.h"

operation jobs_call;

/* Records that a write through the handle has failed after its program took it for done. */
void jobs_note_unsaved(const struct handle *handle, int error);

#endif
