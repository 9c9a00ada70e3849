/* Finds out what the code of a process contains. model/cpu-rules.ts has the same names, and decides what they forbid.
 */
#ifndef GUARD_TRAITS_H
#define GUARD_TRAITS_H

#include "process.h"

/* The traits after these stand for instruction sets, and only traits.c knows them. */
enum trait {
	TRAIT_UNKNOWN,
	TRAIT_TRACER,
	TRAIT_GENERATED,
	TRAIT_XSAVE,
	TRAIT_CPUID,
	TRAIT_LZCNT,
	TRAIT_TZCNT,
	TRAIT_VEX,
	TRAIT_AVX512
};

#define BIT(number) (1U << (number))

const char *trait_name(int trait);

/* Returns -1 for an unknown name. */
int trait_named(const char *name);

/* Keeps the results of scans in this file. */
void traits_use_cache(int fd);

/* Returns a mask of the traits of one mapping. */
uint32_t mapping_traits(const struct process *process, const struct mapping *mapping);

/* Returns the mapping of the process's program if that is a debugger or has a sanitizer, both of which use ptrace. */
const struct mapping *tracer_program(const struct process *process);

/* Returns a mask of the traits of a whole process. Calls `found`, unless it is NULL, for the first file with each. */
uint32_t process_traits(const struct process *process, void (*found)(int trait, const char *path));

#endif
