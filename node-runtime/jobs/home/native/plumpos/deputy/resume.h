/* The command line of `plumpos resume`, and the descriptors of a job that another deputy started. */
#ifndef PLUMPOS_RESUME_H
#define PLUMPOS_RESUME_H

#include "ask.h"
#include "../io/local.h"
#include "../command/options.h"

/* Parses the arguments after the command into a complete request. On an error, prints it and exits with status 2. */
void resume_parse(struct options *options, char **args);

/* Takes the agent's description of the job: `STDIO FILES OUT ERR SCREEN`, as in policy/checkpoint/resume-program.ts. */
void resume_describe(struct resumed *resumed, const char *text);

/* Opens a file to which the job's previous deputy wrote: `FD HEXPATH`. */
void resume_open_output(struct resumed *resumed, char *text);

/* Decides which of our descriptors serve the job's pipes and terminal. */
void resume_inspect(struct resumed *resumed, struct local *local, int is_detached);

#endif
