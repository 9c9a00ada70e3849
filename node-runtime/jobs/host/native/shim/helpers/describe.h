/* `shim describe` reads a running process's command as its deputy would have. */
#ifndef SHIM_DESCRIBE_H
#define SHIM_DESCRIBE_H

#include "../spec.h"

/* Prints the records of system/native/clues.h for the `arg=` and `env=` records. It acts as the user, in `cwd=`. */
int describe_command(struct spec *spec, char **args);

#endif
