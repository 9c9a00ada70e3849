/* Turns the kernel's requests for a member's files into calls. */
#ifndef MFS_FORWARD_H
#define MFS_FORWARD_H

#include "kernel.h"

/* Returns 0 if the request is or will be answered, or an errno for the caller to send. */
int forward(const struct kernel_request *request);

#endif
