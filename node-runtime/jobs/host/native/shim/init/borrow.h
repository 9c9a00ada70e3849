/* Gives a job that stays at home the caller's own descriptors, for those kinds that cannot be forwarded. */
#ifndef SHIM_BORROW_H
#define SHIM_BORROW_H

#include "../spec.h"

/*
 * Fetches each `extra=FD:real:SOCKET` from the deputy. Call it while the deputy's pid is still visible, which is before
 * the job's pid namespace is entered. Returns -1 with errno on failure.
 */
int borrow_descriptors(struct spec *spec);

#endif
