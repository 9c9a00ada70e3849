/* A missing instruction faults, except for LZCNT and TZCNT. Code that may contain those is stopped before it runs. */
#define _GNU_SOURCE
#include "holds.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "instruction.h"
#include "request.h"
#include "state.h"
#include "traits.h"

static const uint32_t SILENT = BIT(TRAIT_LZCNT) | BIT(TRAIT_TZCNT);

/* A file was expected to avoid the silent instructions by asking this CPU. A fault shows that it may not have. */
static int has_trusted_file;

/* Whether the job has seen a CPU with the silent instructions. */
static int has_seen_silent(void)
{
	return (request.watched & BIT(TRAIT_CPUID)) != 0;
}

static void hold(struct thread *thread, enum hold kind, const char *reason, const char *path)
{
	thread->hold = kind;
	state_hold(reason, path);
}

/* Programs trap with UD0, UD1 and UD2 on purpose. XRSTOR and XGETBV raise SIGSEGV for what the CPU lacks. */
static int is_missing(const struct instruction *is, int signal)
{
	int opcode = is->encoding == LEGACY && is->map == 1 ? is->opcode : -1;
	if (signal == SIGILL)
		return opcode != 0x0b && opcode != 0xb9 && opcode != 0xff;
	return (opcode == 0xae && is->modrm < 0xc0 && (is->modrm >> 3 & 7) == 5) ||
	       (opcode == 0x01 && is->modrm == 0xd0);
}

int hold_at_fault(struct thread *thread, int signal)
{
	siginfo_t info;
	struct user_regs_struct regs;
	if ((signal != SIGILL && signal != SIGSEGV) || has_trusted_file ||
	    trace(PTRACE_GETSIGINFO, thread->tid, 0, &info) < 0 ||
	    info.si_code != (signal == SIGILL ? ILL_ILLOPN : SI_KERNEL) ||
	    trace(PTRACE_GETREGS, thread->tid, 0, &regs) < 0)
		return 0;
	if (thread->takes_fault)
		return thread->takes_fault = 0;
	uint8_t code[DECODE_BYTES] = { 0 };
	struct instruction instruction;
	tracee_read(thread->tid, regs.rip, code, 16);
	decode(code, &instruction);
	if (!is_missing(&instruction, signal))
		return 0;
	struct process process;
	const struct mapping *mapping = process_open(&process, thread->tid, process_memory(thread->tid)) < 0
	                                        ? NULL
	                                        : process_mapping_at(&process, regs.rip);
	hold(thread, HELD_AT_INSTRUCTION, "instruction", mapping == NULL ? "" : mapping->path);
	process_close(&process);
	return 1;
}

/*
 * A job that has seen no better CPU chooses its instructions for this one. What remains is code that was compiled for
 * the CPU of its home, which a distribution's files are not.
 */
static uint32_t refused_traits(const struct process *process, const struct mapping *mapping)
{
	if (has_seen_silent())
		return mapping_traits(process, mapping) & request.watched;
	if (strncmp(mapping->path, "/usr/", 5) == 0 && strncmp(mapping->path, "/usr/local/", 11) != 0)
		return 0;
	uint32_t traits = mapping_traits(process, mapping);
	has_trusted_file |= (traits & SILENT) && (traits & BIT(TRAIT_CPUID));
	return traits & BIT(TRAIT_CPUID) ? 0 : traits & request.watched & SILENT;
}

static void check_range(struct thread *thread, const struct process *process, uint64_t start, uint64_t end)
{
	for (const struct mapping *mapping = process->mappings;
	     mapping < process->mappings + process->count && thread->hold == NOT_HELD; mapping++) {
		uint32_t traits = mapping->start < end && mapping->end > start ? refused_traits(process, mapping) : 0;
		if (traits != 0)
			hold(thread, HELD_BEFORE_CODE, trait_name(__builtin_ctz(traits)), mapping->path);
	}
}

static void hold_unreadable(struct thread *thread)
{
	if (has_seen_silent())
		hold(thread, HELD_BEFORE_CODE, trait_name(TRAIT_UNKNOWN), "");
}

void hold_before_program(struct thread *thread)
{
	struct process process;
	struct user_regs_struct regs;
	const struct mapping *tracer = NULL;
	if (process_open(&process, thread->tid, process_memory(thread->tid)) < 0 ||
	    trace(PTRACE_GETREGS, thread->tid, 0, &regs) < 0 || regs.cs != CODE_SEGMENT_64)
		hold_unreadable(thread);
	else if ((tracer = tracer_program(&process)) == NULL && request.watched != 0)
		check_range(thread, &process, 0, UINT64_MAX);
	if (tracer != NULL && request.is_strict)
		hold(thread, HELD_AS_TRACER, trait_name(TRAIT_TRACER), tracer->path);
	thread->is_dismissed = tracer != NULL && !request.is_strict;
	process_close(&process);
}

/* At the entry of a call, its result is -ENOSYS. */
void hold_before_mapping(struct thread *thread)
{
	struct process process;
	struct user_regs_struct regs;
	if (trace(PTRACE_GETREGS, thread->tid, 0, &regs) < 0 || regs.cs != CODE_SEGMENT_64 || !(regs.rdx & PROT_EXEC) ||
	    (long)regs.rax < 0)
		return;
	int maps = regs.orig_rax == SYS_mmap,
	    protects = regs.orig_rax == SYS_mprotect || regs.orig_rax == SYS_pkey_mprotect;
	if (!(has_seen_silent() ? maps || protects : maps && !(regs.r10 & MAP_ANONYMOUS)))
		return;
	uint64_t start = maps ? regs.rax : regs.rdi;
	if (process_open(&process, thread->tid, process_memory(thread->tid)) < 0)
		hold_unreadable(thread);
	else
		check_range(thread, &process, start, start + regs.rsi);
	process_close(&process);
}

/* Code that may compute wrong results here is not run. The thread gets an illegal instruction in its place. */
static void plant_trap(pid_t tid)
{
	static const uint8_t ud2[8] = { 0x0f, 0x0b, 0x0f, 0x0b, 0x0f, 0x0b, 0x0f, 0x0b };
	struct user_regs_struct regs;
	if (trace(PTRACE_GETREGS, tid, 0, &regs) < 0 || tracee_write(tid, regs.rip, ud2, sizeof ud2) < 0)
		kill(tid, SIGKILL);
	regs.orig_rax = ~0ULL;
	trace(PTRACE_SETREGS, tid, 0, &regs);
}

void holds_give_up(void)
{
	EACH_THREAD(thread)
	{
		if (thread->hold == NOT_HELD || !thread->is_parked)
			continue;
		if (thread->hold == HELD_BEFORE_CODE)
			plant_trap(thread->tid);
		thread->takes_fault = thread->hold == HELD_AT_INSTRUCTION;
		thread->is_dismissed = thread->hold == HELD_AS_TRACER;
		thread->hold = NOT_HELD;
		trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
	int is_any_left = 0;
	EACH_THREAD(thread)
	is_any_left |= thread->hold != NOT_HELD;
	if (!is_any_left)
		state_clear_hold();
}
