/* Finds the traits of the code in a file, whose bytes are untrusted. */
#ifndef GUARD_CODE_H
#define GUARD_CODE_H

#include "traits.h"

enum code_flags {
	/* It is a program with its own copy of glibc. */
	CODE_STATIC = 1,
	/* The scan has ended early. */
	CODE_PARTIAL = 2,
	/* It is a program that glibc's ld.so starts. */
	CODE_USES_GLIBC_LOADER = 4,
	/* It is no 64-bit ELF file. */
	CODE_OTHER_FORMAT = 8,
};

struct code {
	/* `own` leaves out a static glibc and Go's runtime, which ask the CPU before they use anything. */
	uint64_t traits, own;
	uint32_t flags, site_count;
	/* The offsets of LZCNT and TZCNT in its own code. The caller frees them. */
	uint32_t *sites;
};

/* Returns -1 unless it is a 64-bit ELF file. The scan may end once its own code has shown a trait of `enough`. */
int code_read(int fd, uint64_t enough, struct code *code);

/* Scans a mapping whose file cannot be read. Its start has this offset in the file. */
void code_read_memory(int memory, uint64_t start, uint64_t end, uint64_t offset, struct code *code);

#endif
