/* The directory /mfs itself. */
#ifndef MFS_TOP_H
#define MFS_TOP_H

#include "kernel.h"

/* Answers a request for /mfs, one of its links or /mfs/select. Returns 0, or an errno for the caller to send. */
int top_answer(const struct kernel_request *request);

#endif
