/* The register sets that the kernel has enabled on this CPU. */
#ifndef PLUMPOS_XCR0_H
#define PLUMPOS_XCR0_H

#include <cpuid.h>
#include <stdint.h>

/* Returns the low half of XCR0, or 0 if the kernel has not enabled XSAVE: XGETBV raises SIGILL then. */
static inline uint32_t own_xsave_mask(void)
{
	unsigned eax, ebx, ecx, edx;
	__cpuid(1, eax, ebx, ecx, edx);
	if (!(ecx & bit_OSXSAVE))
		return 0;
	__asm__ volatile("xgetbv" : "=a"(eax), "=d"(edx) : "c"(0));
	return eax;
}

#endif
