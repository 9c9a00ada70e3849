/* A thread that is held at a fault has not executed the instruction, and meets it again whenever it is resumed. */
#define _GNU_SOURCE
#include "holds.h"

#include <linux/kcmp.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "bit-counts.h"
#include "request.h"

/* An emulated instruction takes some microseconds, so a job that needs more of them is faster at home. */
enum { MAX_EMULATIONS = 20000 };

static unsigned long emulations;
static int is_slow;

void hold(struct thread *thread, enum hold kind, enum urgency urgency, const char *reason, uint64_t at)
{
	struct process process;
	int is_open = process_open(&process, thread->tid, process_memory(thread->tid)) == 0;
	const struct mapping *mapping = is_open ? process_mapping_at(&process, at) : NULL;
	const char *path = mapping == NULL ? "" : mapping->path;
	thread->hold = kind;
	/* No program expects a fault in libm, even if it has a handler. */
	state_hold(kind == HELD_AT_INSTRUCTION && urgency == OPTIONAL && math_library(path) != 0 ? NEEDED : urgency,
	           reason, path);
	process_close(&process);
}

/* Programs trap with UD0, UD1 and UD2 on purpose. XRSTOR and XGETBV raise SIGSEGV for what the CPU lacks. */
static int may_be_missing(const struct instruction *is, int signal)
{
	int opcode = is->encoding == LEGACY && is->map == 1 ? is->opcode : -1;
	if (signal == SIGILL)
		return opcode != 0x0b && opcode != 0xb9 && opcode != 0xff;
	return (opcode == 0xae && is->modrm < 0xc0 && (is->modrm >> 3 & 7) == 5) ||
	       (opcode == 0x01 && is->modrm == 0xd0);
}

/* Between vfork and exec, the parent cannot be stopped, so the job cannot migrate. */
static int blocks_parent(const struct thread *thread)
{
	return syscall(SYS_kcmp, thread->tid, (pid_t)thread_status(thread->tid, "PPid:", 10), KCMP_VM, 0, 0) == 0;
}

static int is_caught(const struct thread *thread, int signal)
{
	return (thread_status(thread->tid, "SigCgt:", 16) & SIGNAL_BIT(signal)) != 0;
}

/* A program with a handler may be testing the instruction. One without a handler would die of it. */
static int hold_at_fault(struct thread *thread, int signal, uint64_t at)
{
	uint8_t code[DECODE_BYTES] = { 0 };
	struct instruction instruction;
	tracee_read(thread->tid, at, code, 16);
	decode(code, &instruction);
	int is_missing = (instruction_traits(&instruction) & request.watched) != 0;
	int is_deadly = is_missing && !is_caught(thread, signal), is_stuck = blocks_parent(thread);
	if (!may_be_missing(&instruction, signal))
		return 0;
	if (!is_deadly && (thread->takes_fault || is_stuck)) {
		thread->takes_fault = 0;
		thread->handled_fault = is_missing ? at : 0;
		return 0;
	}
	hold(thread, HELD_AT_INSTRUCTION, !is_deadly ? OPTIONAL : is_stuck ? FATAL : NEEDED, "instruction", at);
	return 1;
}

int hold_at_signal(struct thread *thread, int signal, const siginfo_t *info)
{
	struct user_regs_struct regs;
	enum trait emulated =
		signal == SIGTRAP && info->si_code == SI_KERNEL ? bit_counts_emulate(thread->tid) : UNKNOWN;
	if (emulated != UNKNOWN && ++emulations != MAX_EMULATIONS)
		return 1;
	if (trace(PTRACE_GETREGS, thread->tid, 0, &regs) < 0)
		return 0;
	if (emulated != UNKNOWN) {
		hold(thread, NOT_HELD, OPTIONAL, trait_name((int)emulated), regs.rip);
		return is_slow = 1;
	}
	if ((signal == SIGILL && info->si_code == ILL_ILLOPN) || (signal == SIGSEGV && info->si_code == SI_KERNEL))
		return hold_at_fault(thread, signal, regs.rip);
	/* The handler was one for crashes, and now ends the process. SIGILL is blocked while it runs. */
	int aborts = signal == SIGABRT && (thread_status(thread->tid, "SigBlk:", 16) & SIGNAL_BIT(SIGILL));
	if ((signal != SIGILL && !aborts) || thread->handled_fault == 0 || is_caught(thread, signal))
		return 0;
	hold(thread, HELD_AT_INSTRUCTION, FATAL, "instruction", thread->handled_fault);
	return 1;
}

static int has_signal(const struct thread *thread)
{
	uint64_t pending = thread_status(thread->tid, "SigPnd:", 16) | thread_status(thread->tid, "ShdPnd:", 16);
	return (pending & ~thread_status(thread->tid, "SigBlk:", 16)) != 0;
}

/* A thread that is held at its start stops again as soon as it has taken the signal. */
void holds_review(void)
{
	int is_any_held = is_slow;
	if (state_urgency() == FATAL)
		return;
	EACH_THREAD (thread) {
		is_any_held |= thread->hold != NOT_HELD;
		if (thread->hold == NOT_HELD || !thread->is_parked || !(thread->is_stopped || has_signal(thread)))
			continue;
		if (thread->is_stopped && !(thread_status(thread->tid, "ShdPnd:", 16) & SIGNAL_BIT(SIGCONT)))
			continue;
		thread->hold = thread->hold == HELD_AT_START ? HELD_AT_START : NOT_HELD;
		thread_resume(thread, 0);
	}
	if (!is_any_held)
		state_clear_hold();
}

void holds_give_up(void)
{
	if (state_urgency() != OPTIONAL)
		return;
	is_slow = 0;
	EACH_THREAD (thread) {
		if (thread->hold == NOT_HELD)
			continue;
		thread->takes_fault = thread->hold == HELD_AT_INSTRUCTION;
		thread->hold = NOT_HELD;
		/* A hold is reported before its thread has stopped. Such a thread goes on from its next stop. */
		if (!thread->is_parked)
			continue;
		trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
	holds_review();
}
