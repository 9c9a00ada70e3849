/* The operations on the contents of open files and directories. */
#ifndef HOMEFS_CONTENTS_H
#define HOMEFS_CONTENTS_H

#include "request.h"

operation contents_read, contents_list, contents_write, contents_sync, contents_allocate, contents_seek;

#endif
