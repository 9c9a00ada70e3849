/* The shim's calls for the jobs on the server's host. */
#ifndef HOMEFS_JOBS_H
#define HOMEFS_JOBS_H

#include "request.h"

operation jobs_call;

#endif
