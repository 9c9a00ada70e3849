/* Reports a plumpos.config.json that is not trusted. common/cli/ignored-config.ts uses the same words. */
#ifndef PLUMPOS_IGNORED_CONFIG_H
#define PLUMPOS_IGNORED_CONFIG_H

#include "owned-file.h"

/*
 * Whether the text sets a placement option anywhere but in the object of a command other than `run` and `batch`. It is
 * searched instead of parsed, because a restriction counts even in a file with a syntax error, or in UTF-16. The text
 * must be followed by a NUL, and is overwritten.
 */
int restricts_placement(char *text, size_t length);

/*
 * Prints the notice that the file is ignored, unless `is_quiet`. Prints an error and returns -1 instead if the job
 * might reach a member that the file keeps it from.
 */
int report_ignored(struct owned_file *file, const char *name, const char *advice, int is_quiet);

#endif
