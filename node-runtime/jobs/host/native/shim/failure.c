/* Reports a step of a start or of `shim criu` that has failed. */
#define _GNU_SOURCE
#include "failure.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int report_to;

_Noreturn void fail(const char *stage)
{
	int error = errno;
	dprintf(report_to, "failed %.300s %d %s\n", stage, error, strerror(error));
	_exit(1);
}
