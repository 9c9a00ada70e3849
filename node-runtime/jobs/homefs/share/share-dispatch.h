/* Applies the rules of shared directories to a call of /mfs, and runs the server's operation for it. */
#ifndef HOMEFS_SHARE_DISPATCH_H
#define HOMEFS_SHARE_DISPATCH_H

#include "../wire.h"

/* The caller is not trusted. */
frame_handler share_dispatch;

#endif
