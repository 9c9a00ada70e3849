/* Lists the executable and the script interpreters that a program needs, and finds out which CPU they are for. */
#define _GNU_SOURCE
#include "files.h"

#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "isa-need.h"
#include "native/exec.h"
#include "native/io.h"

enum { LINE = 256, DEPTH = 5 }; /* the kernel's limits for the #! line and for nested interpreters */

/* What the chain of interpreters has shown so far. */
struct chain {
	int is_i386;        /* the last file is a 32-bit x86 program */
	char env[PATH_MAX]; /* the env(1) that starts an interpreter, or empty */
	struct isa_need isa;
};

/* Reads the beginning of a file. The rest of `line` is zero, and all of it if the file cannot be read. */
static void read_start(const char *path, char line[LINE])
{
	memset(line, 0, LINE);
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return;
	read_some(fd, line, LINE - 1);
	close(fd);
}

/* The machine is checked too, because programs for the x32 ABI also have the 32-bit class. */
static int is_i386(const char line[LINE])
{
	Elf32_Ehdr header;
	memcpy(&header, line, sizeof header);
	return memcmp(header.e_ident, ELFMAG, SELFMAG) == 0 && header.e_ident[EI_CLASS] == ELFCLASS32 &&
	       header.e_machine == EM_386;
}

/* Returns the text after #!, or NULL if the file is not a script. */
static char *script_line(char line[LINE])
{
	if (memcmp(line, "#!", 2) != 0)
		return NULL;
	line[strcspn(line, "\n")] = 0;
	return line + 2;
}

/* Returns the program that env looks up in PATH, such as python3 in `#!/usr/bin/env -S NAME=x python3 -u`. */
static const char *env_program(char **rest)
{
	const char *arg = strtok_r(NULL, " \t", rest);
	while (arg != NULL && (*arg == '-' || strchr(arg, '=') != NULL))
		arg = strtok_r(NULL, " \t", rest);
	return arg;
}

/* Adds the file for `name` to the request. Returns its interpreter, or NULL if it has none. */
static const char *describe_file(const char *name, char line[LINE], struct chain *chain, struct text *request)
{
	char path[PATH_MAX], real[PATH_MAX];
	char *rest = NULL;
	if (find_program(name, getenv("PATH"), path, sizeof path) != 0 || realpath(path, real) == NULL)
		return NULL;
	text_record(request, "file=%s", real);
	if (access(real, R_OK) < 0 && access(real, X_OK) == 0)
		text_record(request, "unreadable=%s", real);
	read_start(real, line);
	chain->is_i386 = is_i386(line);
	char *shebang = script_line(line);
	/* /bin/sh runs a script without #!. */
	if (shebang == NULL)
		isa_need_add(&chain->isa, memcmp(line, ELFMAG, SELFMAG) == 0 ? real : "/bin/sh");
	const char *next = shebang == NULL ? NULL : strtok_r(shebang, " \t", &rest);
	const char *slash = next == NULL ? NULL : strrchr(next, '/');
	if (next == NULL || strcmp(slash == NULL ? next : slash + 1, "env") != 0)
		return next;
	if (realpath(next, chain->env) != NULL)
		text_record(request, "file=%s", chain->env);
	return env_program(&rest);
}

void files_describe(const char *name, struct text *request)
{
	char lines[2][LINE];
	struct chain chain = { 0 };
	for (int i = 0; i < DEPTH && name != NULL; i++)
		name = describe_file(name, lines[i % 2], &chain, request);
	if (chain.is_i386 && *chain.env != 0) {
		read_start(chain.env, lines[0]);
		chain.is_i386 = is_i386(lines[0]);
	}
	if (chain.is_i386)
		text_record(request, "i386=1");
	if (*chain.env != 0)
		isa_need_add(&chain.isa, chain.env);
	if (chain.isa.level != 0)
		text_record(request, "isa=x86-64-v%d %s", chain.isa.level, chain.isa.file);
}
