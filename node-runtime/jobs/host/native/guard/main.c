/*
 * guard: lets a job run on a CPU that is unlike the one it knows (docs/reference/cpus.md). Only the agent calls it,
 * with a request on stdin (request.h).
 * - scan, adapt: see adapt.h.
 * - registers: see registers.h.
 * - launch, continue PID…: see watch.h.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "adapt.h"
#include "events.h"
#include "registers.h"
#include "request.h"
#include "scans.h"
#include "watch.h"

/* The mirror needs the addresses of the job's libraries, which would be this program's own without randomisation. */
static void move_to_low_addresses(char **argv)
{
	int persona = personality(~0U);
	if (!(persona & ADDR_COMPAT_LAYOUT) && personality((unsigned)persona | ADDR_COMPAT_LAYOUT) >= 0)
		execv(argv[0], argv);
}

int main(int argc, char **argv)
{
	if (argc > 1 && (strcmp(argv[1], "adapt") == 0 || strcmp(argv[1], "continue") == 0))
		move_to_low_addresses(argv);
	const char *command = argc > 1 && request_read() == 0 ? argv[1] : "";
	syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0);
	events_take_signals();
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 2UL * MAX_PROCESSES, 2UL * MAX_PROCESSES });
	if (request.cache != NULL)
		scans_use_cache(open(request.cache, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	if (strcmp(command, "scan") == 0)
		return scan_job();
	if (strcmp(command, "adapt") == 0)
		return adapt_job();
	if (strcmp(command, "registers") == 0)
		return registers_write();
	if (strcmp(command, "launch") == 0)
		return guard_launch();
	if (strcmp(command, "continue") == 0)
		return guard_continue(argv + 2);
	fprintf(stderr, "usage: guard scan | adapt | registers | launch | continue PID... <REQUEST\n");
	return 2;
}
