/* Reverses the planned records, from the last to the first. */
#ifndef HOMEFS_UNDO_TAKE_BACK_H
#define HOMEFS_UNDO_TAKE_BACK_H

#include "native/undo/undo-file.h"

/* Logs each of its own changes in `log`. Returns NULL, or with errno the path at which it has failed. */
const char *take_back_all(struct undo_log *log);

#endif
