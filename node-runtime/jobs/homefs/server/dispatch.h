/* Decodes the host's requests and runs them in order. */
#ifndef HOMEFS_DISPATCH_H
#define HOMEFS_DISPATCH_H

#include "../wire.h"

/* The host is not trusted. A request that is invalid gets an error. */
frame_handler dispatch;

#endif
