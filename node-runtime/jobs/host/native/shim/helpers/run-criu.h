/* Prepares the process of CRIU. */
#ifndef SHIM_RUN_CRIU_H
#define SHIM_RUN_CRIU_H

#include "../spec.h"

/* The descriptor to which a dump writes the job's memory, if it is open. */
enum { FD_PAGES = 3 };

/* `shim criu -- PROGRAM…` runs CRIU for a dump or a restore, with the state that CRIU does not restore itself. */
int run_criu(struct spec *spec, char **args);

#endif
