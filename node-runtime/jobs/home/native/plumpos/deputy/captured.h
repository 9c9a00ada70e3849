/* Sets up a deputy that a captured process has become by an injected exec (docs/internals/capture.md). */
#ifndef PLUMPOS_CAPTURED_H
#define PLUMPOS_CAPTURED_H

#include "ask.h"
#include "../io/local.h"

/* Fills in the job and the descriptors as the agent has described them to the shim. Returns -1 if `text` is invalid. */
int captured_adopt(const char *text, struct job *job, struct local *local);

/* Ends the protection of the job's output files, once their offsets have been adopted. */
void captured_stop_appending(void);

/* Whether the descriptor appends only for now, while the job writes its file at an offset of its own. */
int captured_is_appending(int fd);

#endif
