/* Runs a command of the shim with the specification that it reads from stdin. */
#define _GNU_SOURCE
#include "with-spec.h"

#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"

int with_spec(int (*run)(struct spec *spec, char **args), char **args, unsigned last_fd)
{
	static struct spec spec;
	size_t length;
	syscall(SYS_close_range, last_fd + 1, ~0U, 0);
	char *text = read_whole(STDIN_FILENO, MAX_SPEC, &length);
	const char *invalid_key = text == NULL ? "(too long)" : spec_parse(&spec, text, length);
	if (invalid_key == NULL)
		return run(&spec, args);
	printf("failed specification:%.100s 22 Invalid argument\n", invalid_key);
	return 1;
}
