/* Runs a command of the shim with the specification that it reads from stdin. */
#ifndef SHIM_WITH_SPEC_H
#define SHIM_WITH_SPEC_H

#include "spec.h"

/* Closes all descriptors above `last_fd` first, so that one that the agent leaked never reaches a job. */
int with_spec(int (*run)(struct spec *spec, char **args), char **args, unsigned last_fd);

#endif
