/* Finds the x86-64 level below which glibc refuses to start a program. */
#ifndef PLUMPOS_ISA_NEED_H
#define PLUMPOS_ISA_NEED_H

#include <limits.h>

/* The highest level so far, or 0, and the first file that is marked with it. */
struct isa_need {
	int level;
	char file[PATH_MAX];
};

/* Adds the marks of a program and of its glibc. */
void isa_need_add(struct isa_need *need, const char *program);

#endif
