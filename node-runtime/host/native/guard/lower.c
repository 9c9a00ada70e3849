/*
 * glibc chooses each function for the CPU once, by calling its IFUNC resolver. Each resolver is asked again, with the
 * old features and with the target's. Where the answers differ, the old function becomes a jump to the new one, which
 * also covers every copy of its address.
 */
#define _GNU_SOURCE
#include "lower.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "mirror.h"
#include "request.h"

enum { MAX_RESOLVERS = 4096, LEAF_7 = 1, EBX = 1, AVX2 = 1 << 5, AVX_FAST_UNALIGNED_LOAD = 1 << 9 };

/* struct cpuid_feature of <sys/platform/x86.h>. In ld.so, a word of preferences follows the last leaf. */
struct leaf {
	uint32_t present[LEAF_WORDS], active[LEAF_WORDS];
};

struct features {
	struct leaf leaves[MAX_LEAVES + 1];
};

struct plan {
	uint64_t get_leaf; /* __x86_get_cpuid_feature_leaf */
	size_t count;
	struct {
		uint64_t resolver, from, to;
	} functions[MAX_RESOLVERS];
	uint64_t features_address, features_bytes;
	struct features features;
};

static int add_resolver(struct plan *plan, uint64_t resolver)
{
	if (plan->count == MAX_RESOLVERS)
		return -1;
	plan->functions[plan->count++].resolver = resolver;
	return 0;
}

/* GNU ld puts the names right after the symbols. */
static int add_symbols(const struct process *process, const struct object *object, struct plan *plan)
{
	uint64_t bytes = object_table(object, DT_STRTAB) - object_table(object, DT_SYMTAB);
	Elf64_Sym *symbols = process_copy(process, object_table(object, DT_SYMTAB), bytes);
	char *names = process_copy(process, object_table(object, DT_STRTAB), object->dynamic[DT_STRSZ]);
	int result = symbols == NULL || names == NULL ? -1 : 0;
	for (const Elf64_Sym *symbol = symbols; result == 0 && symbol < symbols + bytes / sizeof *symbol; symbol++) {
		if (symbol->st_shndx == SHN_UNDEF || symbol->st_name >= object->dynamic[DT_STRSZ])
			continue;
		if (ELF64_ST_TYPE(symbol->st_info) == STT_GNU_IFUNC)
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

static int find_resolvers(const struct process *process, struct plan *plan)
{
	struct object object;
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++)
		if (its->offset == 0 && is_glibc(its) && !is_named(its, LOADER_NAME) &&
		    (object_open(process, its, &object) < 0 || add_symbols(process, &object, plan) < 0 ||
		     add_relocations(process, &object, DT_RELA, DT_RELASZ, plan) < 0 ||
		     add_relocations(process, &object, DT_JMPREL, DT_PLTRELSZ, plan) < 0))
			return -1;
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
			leaves[leaf].present[word] &= ~request.missing[leaf][word];
			leaves[leaf].active[word] &= ~request.missing[leaf][word];
		}
	/* This preference alone selects the AVX memcpy. */
	if (request.missing[LEAF_7][EBX] & AVX2)
		*(uint32_t *)(leaves + count) &= ~(uint32_t)AVX_FAST_UNALIGNED_LOAD;
	for (size_t i = 0; i < plan->count; i++)
		plan->functions[i].to = ((uint64_t(*)(void))plan->functions[i].resolver)();
	plan->features_address = (uint64_t)leaves;
	plan->features_bytes = count * sizeof *leaves + sizeof(uint32_t);
	memcpy(&plan->features, leaves, plan->features_bytes);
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

static const char *plan_and_patch(const struct process *process, struct plan *plan)
{
	/* The mirror runs the job's code, which can write anything into the plan. */
	if (find_resolvers(process, plan) < 0 || mirror_run(process, ask_resolvers, plan) < 0 ||
	    plan->count > MAX_RESOLVERS || plan->features_bytes > sizeof plan->features || has_conflict(process, plan))
		return "its glibc is not recognised";
	for (size_t i = 0; i < plan->count; i++)
		if (plan->functions[i].from != plan->functions[i].to &&
		    process_write_jump(process, plan->functions[i].from, plan->functions[i].to) < 0)
			fail("patching glibc");
	if (process_write(process, plan->features_address, &plan->features, plan->features_bytes) < 0)
		fail("patching ld.so");
	return NULL;
}

const char *lower_glibc(const struct process *process)
{
	int has_glibc = 0;
	for (size_t i = 0; i < process->count; i++)
		has_glibc |= is_glibc(&process->mappings[i]);
	if (!has_glibc)
		return NULL;
	struct plan *plan = mmap(NULL, sizeof *plan, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (plan == MAP_FAILED)
		return "the host has no memory left";
	const char *reason = plan_and_patch(process, plan);
	munmap(plan, sizeof *plan);
	return reason;
}
