/* Keeps a thread inside its interrupted call across CRIU. The mark is in %r11, which every system call overwrites. */
#define _GNU_SOURCE
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>

#include "../raw-call.h"
#include "interrupted-call.h"

enum { PEEK_SHARED = 1 };
static const uint64_t MARK = 0x706c756d706f0000, ERROR_BITS = 0xffff;

static int is_marked(const struct user_regs_struct *regs)
{
	return (regs->r11 & ~ERROR_BITS) == MARK;
}

/* A thread can still have an earlier mark if CRIU was killed. */
void reentry_mark(struct user_regs_struct *regs)
{
	long error = interrupted_with(regs);
	if (error == RESTART_SYS || error == RESTART_NO_HANDLER)
		regs->r11 = MARK | (uint64_t)error;
	else if (is_marked(regs))
		regs->r11 = regs->eflags;
}

/*
 * CRIU sends SIGSTOP to the process. A thread would first enter the handlers of pending signals with lower numbers, such
 * as the SIGCHLD for the stop of a child. It takes a signal that is sent to itself before all of those.
 */
static void stop_before_signals(pid_t tid)
{
	struct {
		uint64_t offset;
		uint32_t flags, count;
	} range = { 0, PEEK_SHARED, 1 };
	for (siginfo_t info; trace(PTRACE_PEEKSIGINFO, tid, (uint64_t)&range, &info) == 1; range.offset++)
		if (info.si_signo == SIGSTOP)
			call(SYS_tkill, tid, SIGSTOP, 0, 0);
}

void reentry_apply(pid_t tid)
{
	struct user_regs_struct regs;
	stop_before_signals(tid);
	if (trace(PTRACE_GETREGS, tid, 0, &regs) < 0 || !is_marked(&regs))
		return;
	if ((long)regs.orig_rax < 0) {
		regs.orig_rax = regs.rax;
		regs.rax = -(regs.r11 & ERROR_BITS);
		regs.rip += SYSCALL_BYTES;
	}
	regs.r11 = regs.eflags;
	trace(PTRACE_SETREGS, tid, 0, &regs);
}

long ptrace_as_usual(long request, pid_t tid, uint64_t address, void *data)
{
	long word;
	if (request < PTRACE_PEEKTEXT || request > PTRACE_PEEKUSER)
		return or_errno(trace(request, tid, address, data));
	if (or_errno(trace(request, tid, address, &word)) < 0)
		return -1;
	errno = 0;
	return word;
}
