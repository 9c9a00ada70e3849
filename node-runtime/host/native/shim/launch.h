/* `shim launch` starts a job from the specification on stdin, and prints a one-line result. */
#ifndef SHIM_LAUNCH_H
#define SHIM_LAUNCH_H

#include "spec.h"

/* The descriptor to which a dump writes the job's memory, if it is open. */
enum { FD_PAGES = 3 };

int launch(struct spec *spec, char **args);

/* `shim criu -- PROGRAM…` runs CRIU for a dump or a restore, with the state that CRIU does not restore itself. */
int run_criu(struct spec *spec, char **args);

#endif
