/* `shim prefetch` reads parts of files, so that they are in this host's cache. */
#ifndef SHIM_PREFETCH_H
#define SHIM_PREFETCH_H

#include "../spec.h"

/* Reads each `arg=OFFSET:LENGTH:PATH` as the job's user, below the specification's root. It ignores those that fail. */
int prefetch_files(struct spec *spec, char **args);

#endif
