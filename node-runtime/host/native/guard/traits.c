/* Decodes executable mappings from start to end. Data among the code can add a trait, which only refuses a migration.
 */
#define _GNU_SOURCE
#include "traits.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "instruction.h"
#include "native/tracing/continuation.h"

/* Change the version together with the patterns, because the cache outlives an upgrade of a head. */
enum { CACHE_VERSION = 1, CACHE_SLOTS = 4096, CHUNK_BYTES = 64 * 1024, ANY = -1 };
enum {
	SSE4A = TRAIT_AVX512 + 1,
	NOW3D,
	AMD_XOP,
	FMA4,
	CLZERO,
	SHA,
	ADX,
	RDSEED,
	RDPID,
	CLWB,
	GFNI,
	VAES,
	PKU,
	RTM,
	TRAIT_COUNT
};
/* These only help to derive other traits. */
enum { BMI = TRAIT_COUNT, AVX2, REP_BSF };

static const char *const NAMES[TRAIT_COUNT] = { "unknown", "tracer", "generated", "xsave", "cpuid",  "lzcnt",
	                                        "tzcnt",   "vex",    "avx512",    "sse4a", "3dnow",  "xop",
	                                        "fma4",    "clzero", "sha",       "adx",   "rdseed", "rdpid",
	                                        "clwb",    "gfni",   "vaes",      "pku",   "rtm" };

/* Which ModRM bytes match: a range, or else a `reg` field with a memory operand. */
#define MODRM(first, last) first, last, ANY
#define MEMORY(reg) 0x00, 0xbf, reg
#define ALL MODRM(0x00, 0xff)

static const struct pattern {
	int trait;
	enum encoding encoding;
	short map, prefix, first, last, first_modrm, last_modrm, reg;
} PATTERNS[] = {
	{ TRAIT_XSAVE, LEGACY, 1, 0, 0xae, 0xae, MEMORY(4) },
	{ TRAIT_XSAVE, LEGACY, 1, 0, 0xae, 0xae, MEMORY(6) },
	{ TRAIT_XSAVE, LEGACY, 1, 0, 0xc7, 0xc7, MEMORY(4) },
	{ TRAIT_CPUID, LEGACY, 1, ANY, 0xa2, 0xa2, ALL },
	{ TRAIT_LZCNT, LEGACY, 1, 0xf3, 0xbd, 0xbd, ALL },
	{ REP_BSF, LEGACY, 1, 0xf3, 0xbc, 0xbc, ALL },
	{ BMI, VEX, 2, ANY, 0xf2, 0xf7, ALL },
	{ BMI, VEX, 3, 0xf2, 0xf0, 0xf0, ALL },
	{ TRAIT_AVX512, VEX, 1, ANY, 0x90, 0x93, ALL }, /* KMOV */
	{ SSE4A, LEGACY, 1, ANY, 0x78, 0x79, ALL },
	{ SSE4A, LEGACY, 1, 0xf2, 0x2b, 0x2b, ALL },
	{ SSE4A, LEGACY, 1, 0xf3, 0x2b, 0x2b, ALL },
	{ NOW3D, LEGACY, 1, ANY, 0x0e, 0x0f, ALL },
	{ FMA4, VEX, 3, 0x66, 0x5c, 0x5f, ALL },
	{ FMA4, VEX, 3, 0x66, 0x68, 0x7f, ALL },
	{ CLZERO, LEGACY, 1, ANY, 0x01, 0x01, MODRM(0xfc, 0xfc) },
	{ SHA, LEGACY, 2, 0, 0xc8, 0xcd, ALL },
	{ ADX, LEGACY, 2, ANY, 0xf6, 0xf6, ALL },
	{ RDSEED, LEGACY, 1, 0, 0xc7, 0xc7, MODRM(0xf8, 0xff) },
	{ RDSEED, LEGACY, 1, 0x66, 0xc7, 0xc7, MODRM(0xf8, 0xff) },
	{ RDPID, LEGACY, 1, 0xf3, 0xc7, 0xc7, MODRM(0xf8, 0xff) },
	{ CLWB, LEGACY, 1, 0x66, 0xae, 0xae, MODRM(0x00, 0xbf) },
	{ GFNI, LEGACY, 2, 0x66, 0xcf, 0xcf, ALL },
	{ GFNI, LEGACY, 3, 0x66, 0xce, 0xcf, ALL },
	{ GFNI, VEX, 2, 0x66, 0xcf, 0xcf, ALL },
	{ GFNI, VEX, 3, 0x66, 0xce, 0xcf, ALL },
	{ VAES, VEX, 2, 0x66, 0xdc, 0xdf, ALL },
	{ VAES, VEX, 3, 0x66, 0x44, 0x44, ALL },
	{ PKU, LEGACY, 1, 0, 0x01, 0x01, MODRM(0xee, 0xef) },
	{ RTM, LEGACY, 1, 0, 0x01, 0x01, MODRM(0xd5, 0xd6) },
};

static int cache = -1;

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

void traits_use_cache(int fd)
{
	cache = fd;
}

static uint32_t instruction_traits(const struct instruction *is)
{
	if (is->encoding == EVEX || is->encoding == XOP)
		return BIT(is->encoding == EVEX ? TRAIT_AVX512 : AMD_XOP);
	uint32_t found = is->encoding != VEX ? 0 : BIT(TRAIT_VEX) | (is->is_wide && is->prefix == 0x66 ? BIT(AVX2) : 0);
	for (const struct pattern *its = PATTERNS; its < PATTERNS + sizeof PATTERNS / sizeof *PATTERNS; its++)
		if (is->opcode >= its->first && is->opcode <= its->last && is->map == its->map &&
		    is->encoding == its->encoding && (its->prefix == ANY || is->prefix == its->prefix) &&
		    is->modrm >= its->first_modrm && is->modrm <= its->last_modrm &&
		    (its->reg == ANY || (is->modrm >> 3 & 7) == its->reg))
			found |= BIT(its->trait);
	return found;
}

static uint32_t scan(const struct process *process, uint64_t at, uint64_t end)
{
	static uint8_t chunk[CHUNK_BYTES + 2 * DECODE_BYTES];
	struct instruction instruction;
	uint32_t found = 0;
	while (at < end) {
		size_t length = end - at < CHUNK_BYTES + DECODE_BYTES ? end - at : CHUNK_BYTES + DECODE_BYTES, i = 0;
		if (process_read(process, at, chunk, length) < 0)
			return found | BIT(TRAIT_UNKNOWN);
		memset(chunk + length, 0, DECODE_BYTES);
		while (i < length && i < CHUNK_BYTES) {
			int size = decode(chunk + i, &instruction);
			if (size > 0 && instruction.map != 0)
				found |= instruction_traits(&instruction);
			i += size > 0 ? (size_t)size : 1;
		}
		at += i;
	}
	return found;
}

static uint64_t key_of(const struct stat *file, const struct mapping *mapping)
{
	const int64_t parts[] = {
		CACHE_VERSION,         (int64_t)file->st_ino,    file->st_size,
		file->st_mtim.tv_sec,  file->st_mtim.tv_nsec,    file->st_ctim.tv_sec,
		file->st_ctim.tv_nsec, (int64_t)mapping->offset, (int64_t)(mapping->end - mapping->start)
	};
	uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
	for (size_t i = 0; i < sizeof parts; i++)
		hash = (hash ^ (uint8_t)((uint64_t)parts[i / 8] >> i % 8 * 8)) * 0x100000001b3;
	return hash;
}

static uint32_t scan_file(const struct process *process, const struct mapping *mapping)
{
	char path[PATH_MAX + 32];
	struct stat file;
	snprintf(path, sizeof path, "/proc/%d/root%s", process->pid, mapping->path);
	if (stat(path, &file) < 0 || file.st_ino != mapping->inode || (uint64_t)file.st_size < mapping->offset)
		return scan(process, mapping->start, mapping->end);
	uint64_t slot[2], key = key_of(&file, mapping),
			  file_end = mapping->start + (uint64_t)file.st_size - mapping->offset;
	off_t place = (off_t)((key >> 32) % CACHE_SLOTS * sizeof slot);
	if (pread(cache, slot, sizeof slot, place) == sizeof slot && slot[0] == key)
		return (uint32_t)slot[1];
	uint32_t found = scan(process, mapping->start, file_end < mapping->end ? file_end : mapping->end);
	if (!(found & BIT(TRAIT_UNKNOWN)))
		pwrite(cache, (uint64_t[]){ key, found }, sizeof slot, place);
	return found;
}

uint32_t mapping_traits(const struct process *process, const struct mapping *mapping)
{
	if (!mapping->is_executable || strcmp(mapping->path, SHIM_INSIDE) == 0)
		return 0;
	if (mapping->inode == 0 || strncmp(mapping->path, "/memfd:", 7) == 0 ||
	    strncmp(mapping->path, "/dev/", 5) == 0) {
		int is_known = mapping->start == STUB_ADDRESS || strcmp(mapping->path, "[vsyscall]") == 0 ||
		               is_vdso(process, mapping);
		return is_known ? 0 : BIT(TRAIT_GENERATED);
	}
	/* ld.so has BMI code only if all of glibc was built for x86-64-v3, and that cannot be lowered. */
	if (is_glibc(mapping))
		return is_named(mapping, LOADER_NAME) && (scan_file(process, mapping) & (BIT(BMI) | BIT(TRAIT_UNKNOWN)))
		               ? BIT(TRAIT_UNKNOWN)
		               : 0;
	uint32_t found = scan_file(process, mapping);
	/* Code for any CPU uses the encoding of TZCNT where BSF gives the same result. */
	if ((found & BIT(REP_BSF)) && (found & (BIT(BMI) | BIT(AVX2) | BIT(TRAIT_LZCNT))))
		found |= BIT(TRAIT_TZCNT);
	if (is_named(mapping, "libgcc_s.so.1"))
		found &= ~BIT(TRAIT_CPUID);
	return found & (BIT(TRAIT_COUNT) - 1);
}

static const struct mapping *program_of(const struct process *process)
{
	char link[32], path[PATH_MAX];
	snprintf(link, sizeof link, "/proc/%d/exe", process->pid);
	ssize_t length = readlink(link, path, sizeof path - 1);
	path[length < 0 ? 0 : length] = 0;
	for (size_t i = 0; length > 0 && i < process->count; i++)
		if (strcmp(process->mappings[i].path, path) == 0)
			return &process->mappings[i];
	return NULL;
}

const struct mapping *tracer_program(const struct process *process)
{
	static const char *const signs[] = { "ptrace", "__asan_init", "__lsan_init", "liblsan.so.0" };
	const struct mapping *program = program_of(process);
	struct object object;
	if (program == NULL || object_open(process, program, &object) < 0)
		return NULL;
	char *names = process_copy(process, object_table(&object, DT_STRTAB), object.dynamic[DT_STRSZ]);
	int found = 0;
	for (char *name = names; names != NULL && name < names + object.dynamic[DT_STRSZ]; name += strlen(name) + 1)
		for (size_t i = 0; i < sizeof signs / sizeof *signs; i++)
			found |= strcmp(name, signs[i]) == 0;
	free(names);
	return found ? program : NULL;
}

static void add(uint32_t *all, uint32_t traits, const char *path, void (*found)(int trait, const char *path))
{
	for (int trait = 0; found != NULL && trait < TRAIT_COUNT; trait++)
		if (traits & ~*all & BIT(trait))
			found(trait, path);
	*all |= traits;
}

uint32_t process_traits(const struct process *process, void (*found)(int trait, const char *path))
{
	const struct mapping *program = program_of(process);
	struct object object;
	uint32_t all = 0;
	if (program != NULL && object_open(process, program, &object) < 0)
		add(&all, BIT(TRAIT_UNKNOWN), program->path, found);
	else if (program != NULL && tracer_program(process) != NULL)
		add(&all, BIT(TRAIT_TRACER), program->path, found);
	for (size_t i = 0; i < process->count; i++)
		add(&all, mapping_traits(process, &process->mappings[i]), process->mappings[i].path, found);
	return all;
}
