/* Prints raw CPUID and XGETBV results. The agent decodes them (system/linux/cpuid.ts). */
#include "cpu.h"

#include <cpuid.h>
#include <stdio.h>

#include "native/xcr0.h"

/* Prints nothing for a leaf that the CPU does not have. A subleaf that it does not have reads as zero. */
static void print_leaf(unsigned leaf, unsigned subleaf)
{
	static const char *const names[] = { "eax", "ebx", "ecx", "edx" };
	unsigned values[4];
	if (!__get_cpuid_count(leaf, subleaf, &values[0], &values[1], &values[2], &values[3]))
		return;
	for (int i = 0; i < 4; i++)
		printf("%x.%x.%s %x\n", leaf, subleaf, names[i], values[i]);
}

int cpu_print(void)
{
	static const unsigned leaves[][2] = {
		{ 0, 0 }, { 1, 0 }, { 7, 0 }, { 7, 1 }, { 0xd, 0 }, { 0xd, 1 }, { 0x80000001, 0 }, { 0x80000006, 0 }, { 0x80000008, 0 },
	};
	for (size_t i = 0; i < sizeof leaves / sizeof leaves[0]; i++)
		print_leaf(leaves[i][0], leaves[i][1]);
	printf("xcr0 %x\n", own_xsave_mask());
	return fflush(stdout) == 0 ? 0 : 1;
}
