/*
 * Tells the server when it may forget a name that has changed at home.
 *
 * A task can read a name from the kernel's cache just before its invalidation, and send its request afterwards. The
 * server keeps the old name in order to refuse that request. The name is settled once no such request can still arrive.
 */
#ifndef HOMEFS_SETTLING_H
#define HOMEFS_SETTLING_H

#include <stdint.h>

/* All changes of names up to this serial number are settled. The client sends it with its requests. */
extern uint32_t settled_serial;

/* Call it when the kernel has no request waiting. */
void settling_advance(void);

/* Returns the milliseconds until settling_advance is due, or -1. */
long settling_timeout(void);

#endif
