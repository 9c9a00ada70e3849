/* Tells what the default rules make of a file. See "Default rules" in docs/internals/confinement.md. */
#ifndef HOMEFS_DEFAULTS_H
#define HOMEFS_DEFAULTS_H

#include "../../grant.h"

/* A file by its descriptor, or by the name in that directory unless `name` is NULL. Jobs see it at `path`. */
struct named_file {
	int fd;
	const char *name, *path;
};

enum file_trait {
	/* The request concerns a directory, even if there is none yet. */
	AS_DIRECTORY = 1,
	/* This host has created the file or has it open, so its mode does not close it. */
	KNOWN_TO_HOST = 2,
};

/* Returns RULE_WRITE, or a kind that allows less. `traits` has bits of enum file_trait. */
enum rule_kind defaults_kind_of(struct named_file file, int traits);

/* Whether the path is in a hidden entry of the home directory, where a private mode closes a file. */
int defaults_is_hidden(const char *path);

/* Whether the directory, which is in a hidden entry, has a file that its mode closes. */
int defaults_holds_closed_file(struct named_file directory);

/* Keeps the private files at or below this name open to all hosts, because a job has put them there. */
void defaults_mark(struct named_file file);

/* Whether programs try this file on the side, and give the same result without it. */
int defaults_is_optional(const char *path);

#endif
