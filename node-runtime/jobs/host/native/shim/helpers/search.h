/* Searches directories as the job's user. Each result is printed with a NUL at its end. */
#ifndef SHIM_SEARCH_H
#define SHIM_SEARCH_H

#include "../spec.h"

/*
 * The arg= records are DIRECTORY, OTHER and identities. Prints the path of a file that has one of the identities and is
 * on the file system of DIRECTORY. It searches all of DIRECTORY, and then a limited part of the trees of both.
 */
int search_identity(struct spec *spec, char **args);

/* The arg= records are DIRECTORY, OTHER and SECONDS. Prints the files that are neither empty nor older than that. */
int search_newer(struct spec *spec, char **args);

#endif
