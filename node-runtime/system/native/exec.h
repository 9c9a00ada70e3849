/* Finds and executes a program as a shell does. */
#ifndef COMMON_EXEC_H
#define COMMON_EXEC_H

#include <stddef.h>

/* Why a program could not be executed. */
struct exec_failure {
	int error;
	char text[240];
};

/*
 * Finds the file that a shell would execute for `name`. `search` is the value of PATH, or NULL for the default. Returns
 * 0, ENOENT, or EACCES if the file is not executable. Directories that cannot be searched are skipped.
 */
int find_program(const char *name, const char *search, char *path, size_t capacity);

/* Executes the program, using /bin/sh for a script without #!. Returns only on failure. */
void exec_program(char **argv, char **env, struct exec_failure *failure);

#endif
