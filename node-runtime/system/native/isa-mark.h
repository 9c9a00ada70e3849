/* Reads the x86-64 level that an ELF file is marked to need. `readelf -n` shows it as "x86 ISA needed". */
#ifndef COMMON_ISA_MARK_H
#define COMMON_ISA_MARK_H

#include <limits.h>

enum { MIN_ISA_LEVEL = 2, MAX_ISA_LEVEL = 4 };

struct isa_mark {
	int level;             /* from MIN_ISA_LEVEL to MAX_ISA_LEVEL, or 0 if any x86-64 CPU will do */
	char loader[PATH_MAX]; /* the program's ELF interpreter, or empty */
};

/* The bytes are untrusted, and a file of another format has no mark. Returns -1 if the file cannot be read. */
int isa_mark_read(const char *path, struct isa_mark *mark);

#endif
