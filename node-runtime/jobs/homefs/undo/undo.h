/* Takes back what a job has changed since its checkpoint. See docs/internals/undo.md. */
#ifndef HOMEFS_UNDO_H
#define HOMEFS_UNDO_H

/*
 * Implements `homefs undo ACCOUNT DIRECTORY LINK RULE... -- LOG...`. With the LINK `-` it only checks. Otherwise it
 * logs its own changes there. Standard input has `IDENTITY PATH` and a NUL for each of the checkpoint's files.
 *
 * It prints these fields, each with a NUL: the kind of a refusal or nothing, its path, the text of its error, and the
 * position in stdout at which the file of that output ends after the undo. For each file follows its present path, or
 * `SIZE MTIME` from before its first record.
 */
void undo_run(char **args);

#endif
