/* The operations on the contents of open files. */
#ifndef HOMEFS_CONTENTS_H
#define HOMEFS_CONTENTS_H

#include "request.h"

operation contents_read, contents_read_again, contents_write, contents_copy, contents_sync, contents_allocate,
	contents_seek;
operation contents_merge, contents_fetch;

#endif
