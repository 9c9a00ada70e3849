/* The part of a job's start that depends on its program. */
#ifndef SHIM_LAUNCH_H
#define SHIM_LAUNCH_H

#include "../spec.h"

/* Adds the agent's next message to `spec`, which points into the returned text. Returns NULL if the agent is gone. */
char *read_message(struct spec *spec);

/* Makes pid 1 wait for the program's records, start the program and become the job's `init`. */
_Noreturn void launch_when_asked(struct spec *spec);

#endif
