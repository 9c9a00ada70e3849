/* Logs what a job with a checkpoint changes, so that a resume can take it back. See docs/internals/undo.md. */
#ifndef HOMEFS_LOGGING_H
#define HOMEFS_LOGGING_H

#include "../../process.h"
#include "../request.h"

/* The user's directory of undo logs, or -1. */
extern int logs_directory;

/* Call it as root. */
void logging_open(const struct account *account);

/* Runs an operation that the user's rules allow. */
int logging_run(struct request *request, operation *run);

#endif
