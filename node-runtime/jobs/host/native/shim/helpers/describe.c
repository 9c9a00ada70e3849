/* Implements `shim describe`. */
#define _GNU_SOURCE
#include "describe.h"

#include <unistd.h>

#include "native/clues.h"
#include "native/io.h"
#include "../init/program.h"

/* A directory that is gone has no script, and the capture has its own reason for that. */
int describe_command(struct spec *spec, char **args)
{
	struct text records = { 0 };
	(void)args;
	if (spec->args.count == 0 || spec->cwd == NULL || drop_privileges(spec) < 0)
		return 1;
	if (chdir(spec->cwd) < 0)
		return 0;
	clues_read(spec->args.at);
	clues_describe(&records, spec->env.at);
	return records.failed || write_all(STDOUT_FILENO, records.bytes, records.length) < 0;
}
