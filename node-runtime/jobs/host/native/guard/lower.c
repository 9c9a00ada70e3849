/*
 * glibc chooses each function for the CPU once, by calling its IFUNC resolver. Each resolver is asked again, with the
 * process's features and with changed ones. Where the answers differ, the old function becomes a jump to the new one,
 * which also covers every copy of its address.
 */
#define _GNU_SOURCE
#include "lower.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "mirror.h"
#include "native/process-stat.h"
#include "native/tracing/tracee.h"
#include "request.h"

enum { MAX_RESOLVERS = 4096, LEAF_7 = 1, EBX = 1, HAS_AVX2 = 1 << 5, AVX_FAST_UNALIGNED_LOAD = 1 << 9 };

/* struct cpuid_feature of <sys/platform/x86.h>. In ld.so, a word of preferences follows the last leaf. */
struct leaf {
	uint32_t present[LEAF_WORDS], active[LEAF_WORDS];
};

struct plan {
	uint64_t get_leaf; /* __x86_get_cpuid_feature_leaf */
	size_t count;
	struct {
		uint64_t resolver, from, to;
	} functions[MAX_RESOLVERS];
	struct feature_change change;
};

static int add_resolver(struct plan *plan, uint64_t resolver)
{
	if (plan->count == MAX_RESOLVERS)
		return -1;
	plan->functions[plan->count++].resolver = resolver;
	return 0;
}

/* GNU ld puts the names right after the symbols. */
static int add_symbols(const struct process *process, const struct object *object, int is_patched, struct plan *plan)
{
	uint64_t bytes = object_table(object, DT_STRTAB) - object_table(object, DT_SYMTAB);
	Elf64_Sym *symbols = process_copy(process, object_table(object, DT_SYMTAB), bytes);
	char *names = process_copy(process, object_table(object, DT_STRTAB), object->dynamic[DT_STRSZ]);
	int result = symbols == NULL || names == NULL ? -1 : 0;
	for (const Elf64_Sym *symbol = symbols; result == 0 && symbol < symbols + bytes / sizeof *symbol; symbol++) {
		if (symbol->st_shndx == SHN_UNDEF || symbol->st_name >= object->dynamic[DT_STRSZ])
			continue;
		if (is_patched && ELF64_ST_TYPE(symbol->st_info) == STT_GNU_IFUNC)
			result = add_resolver(plan, object->bias + symbol->st_value);
		if (strcmp(names + symbol->st_name, "__x86_get_cpuid_feature_leaf") == 0)
			plan->get_leaf = object->bias + symbol->st_value;
	}
	free(symbols);
	free(names);
	return result;
}

static int add_relocations(const struct process *process, const struct object *object, int table, int size,
                           struct plan *plan)
{
	Elf64_Rela *entries = process_copy(process, object_table(object, table), object->dynamic[size]);
	int result = entries == NULL ? -1 : 0;
	for (size_t i = 0; result == 0 && i < object->dynamic[size] / sizeof *entries; i++)
		if (ELF64_R_TYPE(entries[i].r_info) == R_X86_64_IRELATIVE)
			result = add_resolver(plan, object->bias + (uint64_t)entries[i].r_addend);
	free(entries);
	return result;
}

static int find_resolvers(const struct process *process, const char *path, struct plan *plan)
{
	struct object object;
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++) {
		int is_libc = is_named(its->path, LIBC_NAME);
		int is_patched = path == NULL ? is_libc : strcmp(its->path, path) == 0;
		if (its->offset != 0 || !(is_libc || is_patched))
			continue;
		if (object_open(process, its, &object) < 0 || add_symbols(process, &object, is_patched, plan) < 0 ||
		    (is_patched && (add_relocations(process, &object, DT_RELA, DT_RELASZ, plan) < 0 ||
		                    add_relocations(process, &object, DT_JMPREL, DT_PLTRELSZ, plan) < 0)))
			return -1;
	}
	return plan->get_leaf == 0 ? -1 : 0;
}

/* Runs in the mirror. For an index beyond its last leaf, glibc returns a leaf of zeros that is elsewhere. */
static int ask_resolvers(void *result)
{
	struct plan *plan = result;
	struct leaf *(*get_leaf)(unsigned) = (void *)plan->get_leaf, *leaves = get_leaf(0);
	unsigned count = 1;
	while (count < MAX_LEAVES && get_leaf(count) == leaves + count)
		count++;
	for (size_t i = 0; i < plan->count; i++)
		plan->functions[i].from = ((uint64_t(*)(void))plan->functions[i].resolver)();
	for (unsigned leaf = 0; leaf < count; leaf++)
		for (int word = 0; word < LEAF_WORDS; word++) {
			uint32_t kept = ~plan->change.removed[leaf][word], added = plan->change.added[leaf][word];
			leaves[leaf].present[word] = (leaves[leaf].present[word] & kept) | added;
			leaves[leaf].active[word] = (leaves[leaf].active[word] & kept) | added;
		}
	/* This preference alone selects the AVX memcpy. */
	if (plan->change.removed[LEAF_7][EBX] & HAS_AVX2)
		*(uint32_t *)(leaves + count) &= ~(uint32_t)AVX_FAST_UNALIGNED_LOAD;
	for (size_t i = 0; i < plan->count; i++)
		plan->functions[i].to = ((uint64_t(*)(void))plan->functions[i].resolver)();
	return 0;
}

/* One old function must have one successor, which must not be patched itself, now or by an earlier migration. */
static int has_conflict(const struct process *process, const struct plan *plan)
{
	for (size_t i = 0; i < plan->count; i++) {
		uint64_t from = plan->functions[i].from, to = plan->functions[i].to;
		uint8_t first;
		if (from == to)
			continue;
		if (process_read(process, to, &first, 1) < 0 || first == JUMP_OPCODE)
			return 1;
		for (size_t k = 0; k < plan->count; k++)
			if (plan->functions[k].to - from < JUMP_BYTES ||
			    (plan->functions[k].from - from < JUMP_BYTES && plan->functions[k].to != to))
				return 1;
	}
	return 0;
}

/* The features in ld.so stay as they are, so that later calls of a resolver give the same answers. */
static int replace_variants(const struct process *process, const char *path, const struct feature_change *change)
{
	struct plan *plan = mmap(NULL, sizeof *plan, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (plan == MAP_FAILED)
		return -1;
	plan->change = *change;
	/* The mirror runs the job's code, which can write anything into the plan. */
	int has_failed = find_resolvers(process, path, plan) < 0 || mirror_run(process, ask_resolvers, plan) < 0 ||
	                 plan->count > MAX_RESOLVERS || has_conflict(process, plan);
	for (size_t i = 0; !has_failed && i < plan->count; i++)
		if (plan->functions[i].from != plan->functions[i].to &&
		    process_write_jump(process, plan->functions[i].from, plan->functions[i].to) < 0)
			fail("patching glibc");
	munmap(plan, sizeof *plan);
	return -has_failed;
}

const char *lower_libc(const struct process *process)
{
	int has_libc = 0;
	for (size_t i = 0; i < process->count; i++)
		has_libc |= is_named(process->mappings[i].path, LIBC_NAME);
	return has_libc && replace_variants(process, NULL, &request.for_libc) < 0 ? "its glibc is not recognised"
	                                                                          : NULL;
}

/* A user who hides features from glibc must not get them back. */
void keep_math_variants(const struct process *process, const char *path)
{
	static const char setting[] = "glibc.cpu.hwcaps=";
	const char *stat = tracee_file(process->pid, "stat");
	uint64_t start = stat_number(stat, STAT_ENV_START), bytes = stat_number(stat, STAT_ENV_END) - start;
	char *environment = process_copy(process, start, bytes);
	struct feature_change change = request.for_math;
	if (environment != NULL && memmem(environment, bytes, setting, sizeof setting - 1) != NULL)
		memset(change.added, 0, sizeof change.added);
	replace_variants(process, path, &change);
	free(environment);
}
