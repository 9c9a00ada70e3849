/* The operations for the requests with FLAG_RENAMING. They change nothing at home. */
#ifndef HOMEFS_REPEATED_RENAMES_H
#define HOMEFS_REPEATED_RENAMES_H

#include "request.h"

operation repeated_look_up, repeated_rename;

#endif
