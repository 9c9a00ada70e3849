/* Finds where the symbolic links among a user's hidden files lead. */
#ifndef SHIM_HOME_LINKS_H
#define SHIM_HOME_LINKS_H

#include "../spec.h"

/*
 * The spec's directory is her home directory, its arguments are patterns in that with parents first, and its variables
 * are mounts that may hang. Prints three strings for each link, each with a NUL: its name, the path that it names, and
 * the real path of that.
 */
int home_links_print(struct spec *spec, char **args);

#endif
