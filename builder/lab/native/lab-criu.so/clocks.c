/*
 * Lets the native lab's CRIU give a restored job its clocks. Writing the offsets of a time namespace needs
 * CAP_SYS_TIME, which the lab's machines lack, because it would also let them set this machine's clock. The kernel
 * checks that capability in the user namespace that owns the time namespace (time_namespaces(7)). This library
 * therefore collects the offsets, and makes CRIU enter a time namespace that a child has created in a user namespace of
 * its own.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "native/raw-call.h"

/* CRIU writes each offset with this format, and nothing else (criu/timens.c). */
static const char OFFSET_LINE[] = "%d %ld %ld\n";

static struct {
	char text[128];
	size_t length;
} offsets;

/* clang-tidy 14 loses track of va_start in every file but its first. */
/* NOLINTBEGIN(clang-analyzer-valist.Uninitialized) */
static int collect_offset(va_list args)
{
	size_t room = sizeof offsets.text - offsets.length;
	int length = vsnprintf(offsets.text + offsets.length, room, OFFSET_LINE, args);
	if (length < 0 || (size_t)length >= room)
		return (int)or_errno(-ENOSPC);
	offsets.length += (size_t)length;
	return length;
}

int dprintf(int fd, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	int length = strcmp(format, OFFSET_LINE) == 0 ? collect_offset(args) : vdprintf(fd, format, args);
	va_end(args);
	return length;
}
/* NOLINTEND(clang-analyzer-valist.Uninitialized) */

/* Runs in the child, which shares its descriptors with CRIU. Returns 0, or the errno of the step that failed. */
static long create_namespace_at(int fd)
{
	long result = call(SYS_unshare, CLONE_NEWUSER | CLONE_NEWTIME, 0, 0, 0);
	long file = result < 0 ? result : call(SYS_open, (long)"/proc/self/timens_offsets", O_WRONLY, 0, 0);
	result = file < 0 ? file : call(SYS_write, file, (long)offsets.text, (long)offsets.length, 0);
	call(SYS_close, file, 0, 0, 0);
	file = result < 0 ? result : call(SYS_open, (long)"/proc/self/ns/time_for_children", O_RDONLY, 0, 0);
	result = file < 0 ? file : call(SYS_dup2, file, fd, 0, 0);
	call(SYS_close, file, 0, 0, 0);
	return result < 0 ? -result : 0;
}

/* The child has no exit signal, so that CRIU's handler of SIGCHLD does not take it for a task that has failed. */
static long replace_namespace(int fd)
{
	int status = 0;
	long child = call(SYS_clone, CLONE_FILES, 0, 0, 0);
	if (child == 0)
		call(SYS_exit, create_namespace_at(fd), 0, 0, 0);
	offsets.length = 0;
	long waited = child < 0 ? child : call(SYS_wait4, child, (long)&status, __WALL, 0);
	if (waited < 0)
		return waited;
	return WIFEXITED(status) ? -WEXITSTATUS(status) : -EINTR;
}

int setns(int fd, int type)
{
	long result = type == CLONE_NEWTIME && offsets.length > 0 ? replace_namespace(fd) : 0;
	return (int)or_errno(result < 0 ? result : call(SYS_setns, fd, type, 0, 0));
}
