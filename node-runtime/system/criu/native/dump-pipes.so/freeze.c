/* Takes part in CRIU's freeze of each thread, so that the thread's interrupted system call continues afterwards. */
#define _GNU_SOURCE
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/ptrace.h>

#include "injection.h"
#include "native/tracing/interrupted-call.h"
#include "native/tracing/thread-group.h"
#include "sent-pages.h"

enum { GET_FILTER = 0x420c };

static int is_held(pid_t tid)
{
	struct user_regs_struct regs;
	return trace(PTRACE_GETREGS, tid, 0, &regs) == 0;
}

/* CRIU's alarm would make it give up or abort, and so release a thread whose call is cut short. */
static void on_risk(int is_at_risk)
{
	sigset_t alarm;
	sigemptyset(&alarm);
	sigaddset(&alarm, SIGALRM);
	if (is_at_risk)
		sigprocmask(SIG_BLOCK, &alarm, NULL);
	injection_set_own(is_at_risk);
	if (!is_at_risk)
		sigprocmask(SIG_UNBLOCK, &alarm, NULL);
}

/* CRIU asks for one thread after the other. All of them stop when it asks for the first. */
static int hold(pid_t tid)
{
	if (is_held(tid))
		return 1;
	struct thread_group group = { .pid = tid, .on_risk = on_risk };
	group_stop_all(&group);
	injection_note_stop(tid);
	group_continue_calls(&group, injection_options(tid));
	return is_held(tid);
}

/* If the thread has exited, CRIU finds that out when it waits for it. */
static long mark(pid_t tid)
{
	struct user_regs_struct regs;
	if (trace(PTRACE_GETREGS, tid, 0, &regs) == 0 && regs.cs == CODE_SEGMENT_64) {
		reentry_mark(&regs);
		trace(PTRACE_SETREGS, tid, 0, &regs);
	}
	return 0;
}

/* The oldest filter may be that of system/native/lock-filter.h, which must not be restored without its listener. */
static int has_lock_filter(pid_t tid)
{
	static struct sock_filter steps[BPF_MAXINSNS];
	long length = trace(GET_FILTER, tid, 0, steps);
	return length > 0 && steps[length - 1].k == SECCOMP_RET_USER_NOTIF;
}

long ptrace(int request, ...)
{
	static pid_t held;
	va_list rest;
	va_start(rest, request);
	pid_t tid = va_arg(rest, pid_t);
	uint64_t address = va_arg(rest, uint64_t);
	void *data = va_arg(rest, void *);
	va_end(rest);
	/* A freeze is an interrupt right after the seize. The later interrupts are for CRIU's own code in the thread. */
	int is_freeze = request == PTRACE_INTERRUPT && tid == held;
	held = request == PTRACE_SEIZE && hold(tid) ? tid : 0;
	if (held != 0)
		return 0;
	if (is_freeze)
		return mark(tid);
	if (request == PTRACE_POKEDATA || request == PTRACE_POKETEXT)
		await_sent_pages();
	if (request == GET_FILTER)
		address += (uint64_t)has_lock_filter(tid);
	if (request == PTRACE_DETACH)
		reentry_apply(tid);
	return injection_ptrace(request, tid, address, data);
}
