/* Enforces a user's rules, and names each refusal. For a confined user, the kernel enforces most of them too. */
#ifndef HOMEFS_CONFINEMENT_H
#define HOMEFS_CONFINEMENT_H

#include "../request.h"

/* Call it as the user, before any thread starts. It does nothing unless she is confined. */
void confinement_start(void);

/* Runs the operation, unless it is refused. Returns its result for the host. */
int confinement_run(struct request *request, operation *run);

#endif
