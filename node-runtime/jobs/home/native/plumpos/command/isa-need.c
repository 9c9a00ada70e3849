/* Only glibc's ld.so tests the marks. A static program, or one of musl, starts on any CPU whatever its mark says. */
#define _GNU_SOURCE
#include "isa-need.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "native/isa-mark.h"

static void add_level(struct isa_need *need, int level, const char *path)
{
	if (level <= need->level)
		return;
	need->level = level;
	snprintf(need->file, sizeof need->file, "%.*s", PATH_MAX - 1, path);
}

/* glibc installs its libc beside its ld.so. */
void isa_need_add(struct isa_need *need, const char *program)
{
	static const char libc[] = "/libc.so.6";
	char path[PATH_MAX + sizeof libc];
	struct isa_mark mark;
	if (isa_mark_read(program, &mark) < 0 || strstr(mark.loader, "ld-linux-x86-64.so.2") == NULL)
		return;
	add_level(need, mark.level, program);
	if (realpath(mark.loader, path) == NULL)
		return;
	memcpy(strrchr(path, '/'), libc, sizeof libc);
	if (isa_mark_read(path, &mark) == 0)
		add_level(need, mark.level, path);
}
