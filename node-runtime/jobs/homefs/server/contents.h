/* The operations that read or sync the contents of open files. */
#ifndef HOMEFS_CONTENTS_H
#define HOMEFS_CONTENTS_H

#include "request.h"

operation contents_read, contents_read_again, contents_fetch, contents_sync, contents_seek;

#endif
