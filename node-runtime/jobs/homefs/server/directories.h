/* Lists the directories that the host has open. */
#ifndef HOMEFS_DIRECTORIES_H
#define HOMEFS_DIRECTORIES_H

#include "request.h"

operation directories_list;

#endif
