/*
 * Lets the native lab's CRIU read a job's resource limits. prlimit(2) needs CAP_SYS_RESOURCE for the process of another
 * user, and root lacks that if this machine is itself a sandbox. Everybody can read the same values in /proc.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "native/raw-call.h"

/* /proc/PID/limits has a heading, and then one line with fixed columns for each resource, in the order of their
 * numbers. */
enum { SOFT_COLUMN = 26, HARD_COLUMN = 47, MAX_ARGUMENTS = 6 };

static rlim_t parse_limit(const char *text)
{
	return strncmp(text, "unlimited", strlen("unlimited")) == 0 ? RLIM_INFINITY : strtoull(text, NULL, 10);
}

static long limit_from_proc(long pid, long resource, struct rlimit *limit)
{
	char path[40], table[2048] = "";
	if (snprintf(path, sizeof path, "/proc/%d/limits", (int)pid) < 0)
		return -EINVAL;
	long file = call(SYS_open, (long)path, O_RDONLY | O_CLOEXEC, 0, 0);
	if (file < 0)
		return file;
	call(SYS_read, file, (long)table, sizeof table - 1, 0);
	call(SYS_close, file, 0, 0, 0);
	const char *newline = strchr(table, '\n');
	for (int row = 0; newline != NULL && row < (int)resource; row++)
		newline = strchr(newline + 1, '\n');
	if (newline == NULL || strlen(newline + 1) <= HARD_COLUMN)
		return -EINVAL;
	limit->rlim_cur = parse_limit(newline + 1 + SOFT_COLUMN);
	limit->rlim_max = parse_limit(newline + 1 + HARD_COLUMN);
	return 0;
}

static long raw_syscall(long number, const long args[MAX_ARGUMENTS])
{
	long result;
	register long r10 __asm__("r10") = args[3];
	register long r8 __asm__("r8") = args[4];
	register long r9 __asm__("r9") = args[5];
	__asm__ volatile("syscall"
	                 : "=a"(result)
	                 : "a"(number), "D"(args[0]), "S"(args[1]), "d"(args[2]), "r"(r10), "r"(r8), "r"(r9)
	                 : "rcx", "r11", "memory");
	return result;
}

/* CRIU calls prlimit through this function (criu/cr-dump.c). Like the C library's, it takes all six arguments. */
long syscall(long number, long a, long b, long c, long d, long e, long f)
{
	const long args[MAX_ARGUMENTS] = { a, b, c, d, e, f };
	long result = raw_syscall(number, args);
	int is_denied_read = number == SYS_prlimit64 && result == -EPERM && args[2] == 0 && args[3] != 0;
	return or_errno(is_denied_read ? limit_from_proc(args[0], args[1], (struct rlimit *)args[3]) : result);
}
