/* The text of a command and of its script, from which PlumpOS predicts what a job will use. */
#ifndef PLUMPOS_CLUES_H
#define PLUMPOS_CLUES_H

#include "text.h"

/* Remembers the arguments, and reads the script if the program is one or is an interpreter that names one. */
void clues_read(char **program);

/* Whether an argument or the script contains this text. */
int clues_mention(const char *text);

/*
 * Adds a `clue=` record for each line of the script that common/guesses/clues.ts may find something in, a `special=`
 * record for each argument that is a FIFO or a socket, a `named=` record for each number in the arguments, the
 * environment or the script that may be a port, and the records of wal-databases.h.
 */
void clues_describe(struct text *request, char **env);

#endif
