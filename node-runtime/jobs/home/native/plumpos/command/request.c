/* A job's first command and its next ones are described alike, so that home applies the same rules to them. */
#define _GNU_SOURCE
#include "request.h"

#include <string.h>

#include "../deputy/services.h"
#include "files.h"
#include "native/clues.h"

extern char **environ;

static void add_args(struct text *request, const char *key, char **args)
{
	for (; *args != NULL; args++) {
		text_add(request, key, strlen(key));
		text_add(request, *args, strlen(*args) + 1);
	}
}

void request_describe_command(struct text *request, char **program)
{
	clues_describe(request, environ);
	services_describe(request);
	files_describe(program[0], request);
	add_args(request, "arg=", program);
	add_args(request, "env=", environ);
}
