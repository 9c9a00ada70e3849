/* What code can contain. common/model/cpu/cpu-rules.ts has the same names, and decides what they forbid. */
#ifndef GUARD_TRAITS_H
#define GUARD_TRAITS_H

#include "instruction.h"

#define BIT(number) (1ULL << (number))

/* clang-format off */
enum trait {
	UNKNOWN, TRACER, GENERATED, LIBM, LIBMVEC, XSAVE, CPUID, LZCNT, TZCNT, SSSE3, SSE4, POPCNT, MOVBE, AES, RDRAND, AVX,
	F16C, AVX2, FMA, BMI, AVX512, SSE4A, NOW3D, AMD_XOP, FMA4, CLZERO, SHA, ADX, RDSEED, RDPID, CLWB, GFNI, VAES, PKU, RTM,
	OTHER, ISA_V2, ISA_V3, ISA_V4, TRAIT_COUNT,
	/* These only help to recognise TZCNT, which has the encoding of REP BSF. A build for a CPU with it has no GENERIC code. */
	REP_BSF = TRAIT_COUNT, GENERIC
};
/* clang-format on */

/* A CPU that lacks these instructions executes them as others, without a fault. */
#define SILENT (BIT(LZCNT) | BIT(TZCNT))
#define MATH_LIBRARIES (BIT(LIBM) | BIT(LIBMVEC))
/* These stand for the mark of a file, and not for its code. */
#define ISA_LEVELS (BIT(ISA_V2) | BIT(ISA_V3) | BIT(ISA_V4))

const char *trait_name(int trait);

/* Returns -1 for an unknown name. */
int trait_named(const char *name);

uint64_t instruction_traits(const struct instruction *instruction);

#endif
