/* Decides when no task can be on its way through an invalidated name any longer. */
#ifndef HOMEFS_SETTLING_H
#define HOMEFS_SETTLING_H

#include <stdint.h>

/* The serial number up to which that holds. */
extern uint32_t settled_serial;

/* Call it when the kernel has no request waiting. */
void settling_advance(void);

/* Returns the milliseconds until settling_advance is due, or -1. */
long settling_timeout(void);

#endif
