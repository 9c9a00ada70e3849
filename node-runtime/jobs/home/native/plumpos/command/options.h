/* The command line of `run`, `sh` and their openMosix aliases. */
#ifndef PLUMPOS_OPTIONS_H
#define PLUMPOS_OPTIONS_H

#include "native/text.h"

struct options {
	struct text request; /* records for the agent */
	int tty;             /* 1 --tty, -1 --no-tty */
	int detach;
	int help;
	char **program;      /* the program and its arguments */
};

/* Whether this program implements the command itself. */
int options_is_ours(const char *command);

/*
 * Parses the arguments after the command. On an error, prints it and exits with status 2. A job of a batch does not repeat
 * the batch's notice about an ignored configuration file.
 */
void options_parse(struct options *options, const char *command, char **args, int is_in_batch);

#endif
