/* The vector registers of a stopped thread, in the standard format of XSAVE (Intel SDM volume 1, chapter 13). */
#ifndef GUARD_REGISTERS_H
#define GUARD_REGISTERS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "native/xcr0.h"

enum { MAX_XSAVE_BYTES = 16384, FXSAVE_BYTES = 512 };

/* Masks of register sets, as in XCR0. */
enum { SETS_LEGACY = 0x3, SET_AVX = 0x4, SETS_MPX = 0x18, SET_ZMM_UPPER = 0x40, SETS_AVX512 = 0xe0, SET_PKRU = 0x200 };

/* The size of this CPU's XSAVE area. */
uint32_t own_xsave_bytes(void);

/* Returns those of the sets that are not all zero in an XSAVE area of this CPU. */
uint32_t sets_in_use(const uint8_t *area, size_t length, uint32_t sets);

/* The same for a thread's registers. */
uint32_t thread_sets_in_use(pid_t tid, uint32_t sets);

/* The command `registers`. The request has records `thread=TID`, each followed by its `SET=HEXADECIMAL`. */
int registers_write(void);

#endif
