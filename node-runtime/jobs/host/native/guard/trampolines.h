/* The functions of ld.so that save the vector registers on the stack: for lazy binding, and for TLS descriptors. */
#ifndef GUARD_TRAMPOLINES_H
#define GUARD_TRAMPOLINES_H

#include "process.h"

enum { FOR_BINDING, FOR_TLS, PURPOSES };
enum { WITH_FXSAVE, WITH_XSAVE, WITH_XSAVEC, VARIANTS };

/* All of it is 0 for a process without glibc. A static program has its own copy. */
struct loader {
	struct trampoline {
		uint64_t start, end;
		uint64_t size_variable; /* how much stack it reserves */
	} trampolines[PURPOSES][VARIANTS];
};

/* Returns -1 if the process has an ld.so that is not recognised. */
int loader_find(const struct process *process, struct loader *loader);

int is_in_trampoline(const struct loader *loader, uint64_t at);

/* Makes the trampolines work on this CPU and on the target. Returns 0 or -1. */
int loader_adapt(const struct process *process, const struct loader *loader);

#endif
