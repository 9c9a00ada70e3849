/* The part of a run request that depends on the command. */
#ifndef PLUMPOS_REQUEST_H
#define PLUMPOS_REQUEST_H

#include "native/text.h"

/* Adds the command, the environment, and what they tell about the job's needs. Call clues_read first. */
void request_describe_command(struct text *request, char **program);

#endif
