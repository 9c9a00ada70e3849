/* Finds the SQLite databases in WAL mode that a command names. Such a database works on one member at a time. */
#ifndef PLUMPOS_WAL_DATABASES_H
#define PLUMPOS_WAL_DATABASES_H

#include "text.h"

/*
 * Adds a record `database=REAL_PATH` for each. An argument may be a whole shell command. `script` has the lines of the
 * command's script that may name a database. `env` may be NULL.
 */
void describe_wal_databases(struct text *request, char **program, const char *script, char **env);

#endif
