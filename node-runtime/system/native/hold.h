/*
 * Lets the agent start CRIU before a job's pause, so that loading CRIU and its libraries is not part of it. Both
 * libraries that are preloaded into CRIU include this file. The other side is system/criu/held-criu.ts.
 */
#ifndef COMMON_HOLD_H
#define COMMON_HOLD_H

#include <sys/syscall.h>

#include "raw-call.h"

/* CRIU rejects this argument, so it does nothing too early if the library could not be preloaded. */
#define HOLD_ARGUMENT "--plumpos-hold"

static int is_hold_argument(const char *argument)
{
	for (const char *wanted = HOLD_ARGUMENT; *argument == *wanted; argument++, wanted++)
		if (*wanted == 0)
			return 1;
	return 0;
}

/*
 * Writes a byte to the socket that is standard output, and waits for the argument that replaces HOLD_ARGUMENT. It ends
 * with a zero byte, and may be empty. glibc passes main's arguments to constructors.
 */
__attribute__((constructor)) static void hold(int argc, char **argv)
{
	static char harmless[] = "-v2", argument[64];
	if (argc < 2 || !is_hold_argument(argv[argc - 1]))
		return;
	long length = call(SYS_write, 1, (long)argument, 1, 0) == 1 ? call(SYS_read, 1, (long)argument, sizeof argument, 0) : 0;
	if (length <= 0 || argument[length - 1] != 0)
		call(SYS_exit_group, 1, 0, 0, 0);
	argv[argc - 1] = argument[0] == 0 ? harmless : argument;
}

#endif
