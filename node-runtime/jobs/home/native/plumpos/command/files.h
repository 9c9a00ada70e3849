/* Lists the files that make up a program. If other members lack one of them, the job stays at home. */
#ifndef PLUMPOS_FILES_H
#define PLUMPOS_FILES_H

#include "native/text.h"

/* Adds a `file=` record for the program as a shell finds it, and one for each interpreter, with links resolved. */
void files_describe(const char *name, struct text *request);

#endif
