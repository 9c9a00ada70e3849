/* Raw system calls for the libraries that are preloaded into CRIU. They use CRIU's C library only for errno. */
#ifndef COMMON_RAW_CALL_H
#define COMMON_RAW_CALL_H

#include <errno.h>

/* Returns the result, or -errno. */
static inline long call(long number, long a, long b, long c, long d)
{
	long result;
	register long fourth __asm__("r10") = d;
	__asm__ volatile("syscall" : "=a"(result) : "a"(number), "D"(a), "S"(b), "d"(c), "r"(fourth) : "rcx", "r11", "memory");
	return result;
}

/* Converts a raw result to the C library's convention of -1 with errno. */
static inline long or_errno(long result)
{
	if (result >= 0 || result < -4095)
		return result;
	errno = (int)-result;
	return -1;
}

#endif
