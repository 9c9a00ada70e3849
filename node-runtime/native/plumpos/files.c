/* Lists the executable and the script interpreters that a program needs. */
#define _GNU_SOURCE
#include "files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../common/exec.h"
#include "../common/io.h"

enum { LINE = 256, DEPTH = 5 }; /* the kernel's limits for the #! line and for nested interpreters */

/* Returns the text after #!, or NULL if the file is not a script. */
static char *script_line(const char *path, char line[LINE])
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : read_some(fd, line, LINE - 1);
	if (fd >= 0)
		close(fd);
	if (n < 2 || memcmp(line, "#!", 2) != 0)
		return NULL;
	line[n] = 0;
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
static const char *describe_file(const char *name, char line[LINE], struct text *request)
{
	char path[PATH_MAX], real[PATH_MAX];
	char *rest = NULL;
	if (find_program(name, getenv("PATH"), path, sizeof path) != 0 || realpath(path, real) == NULL)
		return NULL;
	text_record(request, "file=%s", real);
	char *shebang = script_line(real, line);
	const char *next = shebang == NULL ? NULL : strtok_r(shebang, " \t", &rest);
	const char *slash = next == NULL ? NULL : strrchr(next, '/');
	if (next == NULL || strcmp(slash == NULL ? next : slash + 1, "env") != 0)
		return next;
	if (realpath(next, real) != NULL)
		text_record(request, "file=%s", real);
	return env_program(&rest);
}

void files_describe(const char *name, struct text *request)
{
	char lines[2][LINE];
	for (int i = 0; i < DEPTH && name != NULL; i++)
		name = describe_file(name, lines[i % 2], request);
}
