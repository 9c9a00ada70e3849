/* Assigns instructions to their instruction sets (Intel SDM volume 2, appendix A; AMD APM volume 3, appendix A). */
#include "traits.h"

#include <string.h>

static const char *const NAMES[TRAIT_COUNT] = {
	"unknown", "tracer", "generated", "libm", "libmvec", "xsave",  "cpuid",     "lzcnt",     "tzcnt",     "ssse3",
	"sse4",    "popcnt", "movbe",     "aes",  "rdrand",  "vex",    "f16c",      "avx2",      "fma",       "bmi",
	"avx512",  "sse4a",  "3dnow",     "xop",  "fma4",    "clzero", "sha",       "adx",       "rdseed",    "rdpid",
	"clwb",    "gfni",   "vaes",      "pku",  "rtm",     "other",  "x86-64-v2", "x86-64-v3", "x86-64-v4",
};

/* WIDE stands for VEX with 256 bits, and PLAIN for no prefix or 0x66. */
enum { WIDE = XOP + 1, ANY = -1, PLAIN = -2, MAPS = 4 };

/* Which ModRM bytes match: a range, or else a `reg` field with a memory operand. */
#define MODRM(first, last) first, last, ANY
#define MEMORY(reg) 0x00, 0xbf, reg
#define ALL MODRM(0x00, 0xff)

/* `ranges` has pairs of a first and a last opcode. */
#define OPCODES(ranges) ranges, sizeof(ranges) - 1

/* clang-format off */
static const struct pattern {
	short trait, encoding, map, prefix;
	const char *ranges;
	short length, first_modrm, last_modrm, reg;
} PATTERNS[] = {
	{ GENERIC, LEGACY, 1, ANY, OPCODES("\x10\x17\x28\x2f\x50\x76\x7e\x7f\xd0\xfe"), ALL }, /* SSE */
	{ XSAVE, LEGACY, 1, 0, OPCODES("\xae\xae\xc7\xc7"), MEMORY(4) },
	{ XSAVE, LEGACY, 1, 0, OPCODES("\xae\xae"), MEMORY(6) },
	{ CPUID, LEGACY, 1, ANY, OPCODES("\xa2\xa2"), ALL },
	{ LZCNT, LEGACY, 1, 0xf3, OPCODES("\xbd\xbd"), ALL },
	{ REP_BSF, LEGACY, 1, 0xf3, OPCODES("\xbc\xbc"), ALL },
	{ POPCNT, LEGACY, 1, 0xf3, OPCODES("\xb8\xb8"), ALL },
	{ SSE4A, LEGACY, 1, ANY, OPCODES("\x78\x79"), ALL },
	{ SSE4A, LEGACY, 1, 0xf2, OPCODES("\x2b\x2b"), ALL },
	{ SSE4A, LEGACY, 1, 0xf3, OPCODES("\x2b\x2b"), ALL },
	{ NOW3D, LEGACY, 1, ANY, OPCODES("\x0e\x0f"), ALL },
	{ CLZERO, LEGACY, 1, ANY, OPCODES("\x01\x01"), MODRM(0xfc, 0xfc) },
	{ PKU, LEGACY, 1, 0, OPCODES("\x01\x01"), MODRM(0xee, 0xef) },
	{ RTM, LEGACY, 0, ANY, OPCODES("\xc6\xc7"), MODRM(0xf8, 0xf8) }, /* XABORT and XBEGIN */
	{ RTM, LEGACY, 1, 0, OPCODES("\x01\x01"), MODRM(0xd5, 0xd6) },
	{ OTHER, LEGACY, 1, 0, OPCODES("\x01\x01"), MODRM(0xe8, 0xe8) }, /* SERIALIZE */
	{ OTHER, LEGACY, 1, 0xf3, OPCODES("\xae\xae"), MODRM(0xc0, 0xdf) }, /* FSGSBASE */
	{ OTHER, LEGACY, 1, 0x66, OPCODES("\xae\xae"), MODRM(0xf0, 0xf7) }, /* TPAUSE */
	{ OTHER, LEGACY, 1, 0xf3, OPCODES("\xae\xae"), MODRM(0xf0, 0xf7) }, /* UMONITOR */
	{ OTHER, LEGACY, 1, 0xf2, OPCODES("\xae\xae"), MODRM(0xf0, 0xf7) }, /* UMWAIT */
	{ CLWB, LEGACY, 1, 0x66, OPCODES("\xae\xae"), MODRM(0x00, 0xbf) },
	{ RDRAND, LEGACY, 1, PLAIN, OPCODES("\xc7\xc7"), MODRM(0xf0, 0xf7) },
	{ RDSEED, LEGACY, 1, PLAIN, OPCODES("\xc7\xc7"), MODRM(0xf8, 0xff) },
	{ RDPID, LEGACY, 1, 0xf3, OPCODES("\xc7\xc7"), MODRM(0xf8, 0xff) },
	{ SSSE3, LEGACY, 2, PLAIN, OPCODES("\x00\x0b\x1c\x1e"), ALL },
	{ SSSE3, LEGACY, 3, PLAIN, OPCODES("\x0f\x0f"), ALL },
	{ SSE4, LEGACY, 2, 0x66, OPCODES("\x10\x17\x20\x41"), ALL },
	{ SSE4, LEGACY, 2, 0xf2, OPCODES("\xf0\xf1"), ALL }, /* CRC32 */
	{ SSE4, LEGACY, 3, 0x66, OPCODES("\x08\x0e\x14\x42\x60\x63"), ALL },
	{ MOVBE, LEGACY, 2, PLAIN, OPCODES("\xf0\xf1"), ALL },
	{ AES, LEGACY, 2, 0x66, OPCODES("\xdb\xdf"), ALL },
	{ AES, LEGACY, 3, 0x66, OPCODES("\x44\x44\xdf\xdf"), ALL },
	{ SHA, LEGACY, 2, 0, OPCODES("\xc8\xcd"), ALL },
	{ SHA, LEGACY, 3, 0, OPCODES("\xcc\xcc"), ALL },
	{ ADX, LEGACY, 2, ANY, OPCODES("\xf6\xf6"), ALL },
	{ GFNI, LEGACY, 2, 0x66, OPCODES("\xcf\xcf"), ALL },
	{ GFNI, LEGACY, 3, 0x66, OPCODES("\xce\xcf"), ALL },
	{ OTHER, LEGACY, 2, ANY, OPCODES("\xf8\xf9"), ALL }, /* MOVDIR */
	{ BMI, VEX, 2, ANY, OPCODES("\xf2\xf7"), ALL },
	{ BMI, VEX, 3, 0xf2, OPCODES("\xf0\xf0"), ALL },
	{ AVX2, WIDE, 1, 0x66, OPCODES("\x60\x6d\x71\x76\xd1\xd5\xd7\xe5\xe8\xef\xf1\xfe"), ALL },
	{ AVX2, WIDE, 1, ANY, OPCODES("\x70\x70"), ALL },
	{ AVX2, WIDE, 2, 0x66, OPCODES("\x00\x0b\x1c\x2b\x30\x40"), ALL },
	{ AVX2, WIDE, 3, 0x66, OPCODES("\x0e\x0f\x42\x42\x4c\x4c"), ALL },
	{ AVX2, VEX, 2, 0x66, OPCODES("\x16\x16\x45\x47\x58\x5a\x78\x79\x8c\x93"), ALL },
	{ AVX2, VEX, 2, 0x66, OPCODES("\x18\x19"), MODRM(0xc0, 0xff) },
	{ AVX2, VEX, 3, 0x66, OPCODES("\x00\x02\x38\x39\x46\x46"), ALL },
	{ FMA, VEX, 2, 0x66, OPCODES("\x96\x9f\xa6\xaf\xb6\xbf"), ALL },
	{ FMA4, VEX, 3, 0x66, OPCODES("\x5c\x5f\x68\x7f"), ALL },
	{ AMD_XOP, VEX, 3, 0x66, OPCODES("\x48\x49"), ALL },
	{ F16C, VEX, 2, 0x66, OPCODES("\x13\x13"), ALL },
	{ F16C, VEX, 3, 0x66, OPCODES("\x1d\x1d"), ALL },
	{ AES, VEX, 2, 0x66, OPCODES("\xdb\xdf"), ALL },
	{ AES, VEX, 3, 0x66, OPCODES("\x44\x44\xdf\xdf"), ALL },
	{ VAES, WIDE, 2, 0x66, OPCODES("\xdc\xdf"), ALL },
	{ VAES, WIDE, 3, 0x66, OPCODES("\x44\x44"), ALL },
	{ GFNI, VEX, 2, 0x66, OPCODES("\xcf\xcf"), ALL },
	{ GFNI, VEX, 3, 0x66, OPCODES("\xce\xcf"), ALL },
	{ AVX512, VEX, 1, ANY, OPCODES("\x41\x4b\x90\x99"), ALL }, /* mask registers */
	{ AVX512, VEX, 3, ANY, OPCODES("\x30\x33"), ALL },
	/* AMX, AVX-VNNI, AVX-IFMA, AVX-NE-CONVERT, SHA512, SM3, SM4 and CMPccXADD */
	{ OTHER, VEX, 2, ANY, OPCODES("\x48\x53\x5c\x72\xb0\xb5\xcb\xcd\xd2\xda\xe0\xef"), ALL },
	{ OTHER, VEX, 3, 0x66, OPCODES("\xde\xde"), ALL },
};
/* clang-format on */

enum { PATTERN_COUNT = sizeof PATTERNS / sizeof *PATTERNS };
_Static_assert(PATTERN_COUNT <= 64, "the index has a bit for each pattern");

const char *trait_name(int trait)
{
	return NAMES[trait];
}

int trait_named(const char *name)
{
	int trait = TRAIT_COUNT - 1;
	while (trait >= 0 && strcmp(NAMES[trait], name) != 0)
		trait--;
	return trait;
}

/* Returns a mask of the patterns that have this opcode. */
static uint64_t patterns_of(int map, int opcode)
{
	static uint64_t index[MAPS][256];
	static int is_built;
	for (int i = 0; !is_built && i < PATTERN_COUNT; i++) {
		const uint8_t *ranges = (const uint8_t *)PATTERNS[i].ranges;
		for (int pair = 0; pair < PATTERNS[i].length; pair += 2)
			for (int each = ranges[pair]; each <= ranges[pair + 1]; each++)
				index[PATTERNS[i].map][each] |= BIT(i);
	}
	is_built = 1;
	return map < MAPS ? index[map][opcode] : 0;
}

static int matches(const struct pattern *its, const struct instruction *is)
{
	return (its->encoding == WIDE ? is->encoding == VEX && is->is_wide : its->encoding == (int)is->encoding) &&
	       (its->prefix == PLAIN ? is->prefix < 0xf2 : its->prefix == ANY || is->prefix == its->prefix) &&
	       is->modrm >= its->first_modrm && is->modrm <= its->last_modrm &&
	       (its->reg == ANY || (is->modrm >> 3 & 7) == its->reg);
}

uint64_t instruction_traits(const struct instruction *is)
{
	uint64_t found = 0;
	if (is->encoding == EVEX || is->encoding == XOP)
		return BIT(is->encoding == EVEX ? AVX512 : AMD_XOP);
	for (uint64_t left = patterns_of(is->map, is->opcode); left != 0; left &= left - 1)
		if (matches(&PATTERNS[__builtin_ctzll(left)], is))
			found |= BIT(PATTERNS[__builtin_ctzll(left)].trait);
	return is->encoding == VEX && found != BIT(BMI) ? found | BIT(AVX) : found;
}
