/* Gives a resumed job a copy of an output that it has renamed. See "Renamed outputs" in docs/internals/checkpoints.md.
 */
#ifndef SHIM_RECREATE_H
#define SHIM_RECREATE_H

#include "../spec.h"

/* A copy has a name with this prefix until it is whole. */
#define DRAFT_PREFIX RESTORED_PREFIX "resume-"

/*
 * Does one step as the job's user, and prints the reason if it fails. The arg= records are STEP, DIRECTORY, NAME, KEY,
 * SIZE, and those of the step. The draft is DRAFT_PREFIX and KEY in DIRECTORY.
 * - copy SOURCE MODE SUM: writes the first SIZE bytes of SOURCE to a new draft, and prints its identity.
 * - publish IDENTITY: renames the draft to NAME, which must not exist.
 * - discard: removes the draft.
 * - rewind IDENTITY: truncates NAME to SIZE.
 */
int recreate_step(struct spec *spec, char **args);

#endif
