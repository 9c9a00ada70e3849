/* Takes part in CRIU's release of each restored thread, so that a signal can end the system call that it was in. */
#define _GNU_SOURCE
#include <stdarg.h>
#include <sys/ptrace.h>

#include "native/tracing/interrupted-call.h"

long ptrace(int request, ...)
{
	va_list rest;
	va_start(rest, request);
	pid_t tid = va_arg(rest, pid_t);
	uint64_t address = va_arg(rest, uint64_t);
	void *data = va_arg(rest, void *);
	va_end(rest);
	if (request == PTRACE_DETACH)
		reentry_apply(tid);
	return ptrace_as_usual(request, tid, address, data);
}
