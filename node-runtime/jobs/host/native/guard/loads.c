/* This process can trace anything, so a child without capabilities reads the job's files and memory for it. */
#define _GNU_SOURCE
#include "loads.h"

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bit-counts.h"
#include "events.h"
#include "holds.h"
#include "ignored-signals.h"
#include "levels.h"
#include "lower.h"
#include "native/clock.h"
#include "opens.h"
#include "request.h"
#include "scans.h"
#include "state.h"

/* The exit status of a child is FOUND with some of the other flags. */
enum { NEEDS_TRACER = 2, USES_PTRACE = 4, HAS_OTHER_MATH = 8, IS_MATH = 16, IS_REFUSED = 32, FOUND = 64 };

/* A child that returns IS_REFUSED has described the file in this shared memory. */
static struct refused_file *refused;

typedef int work_on(const struct process *process, uint64_t start, uint64_t end);

/* A process that cannot be read has exited, or has closed its memory to its user. */
static int in_child(work_on *work, pid_t tid, uint64_t start, uint64_t end)
{
	struct process process;
	int status = FOUND << 8;
	if (refused == NULL)
		refused = shared_memory(sizeof *refused);
	pid_t child = process_open(&process, tid, process_memory(tid)) < 0 ? -2 : fork_unprivileged();
	if (child == 0)
		_exit(FOUND | work(&process, start, end));
	while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	process_close(&process);
	if ((child == -1 || !(status >> 8 & FOUND)) && thread_status(tid, "VmSize:", 10) > 0)
		fail("checking code");
	return status >> 8;
}

static int is_portable(const struct process *process, const struct mapping *mapping)
{
	return is_mapped_from_distribution(process, mapping) &&
	       !((request.watched & ISA_LEVELS) && (mapping_level(process, mapping) & request.watched));
}

static int check_code(const struct process *process, uint64_t start, uint64_t end)
{
	int found = tracer_mapping(process) != NULL ? USES_PTRACE : 0;
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++) {
		struct code code;
		if (!its->is_executable || its->is_shared || its->inode == 0 || its->start >= end ||
		    its->end <= start || is_glibc(its->path) || is_portable(process, its))
			continue;
		scan_mapping(process, its, opens_enough(), &code);
		found |= (code.own & request.watched ? NEEDS_TRACER : 0) | (has_other_math(&code) ? HAS_OTHER_MATH : 0);
		if (code.own & request.watched & SILENT)
			bit_counts_insert(process, its, &code);
		free(code.sites);
	}
	return found | (levels_find_refused(process, start, end, refused) ? IS_REFUSED : 0);
}

/* While a job is adapted, its levels stay raised, because a thread may have to leave ld.so to reach a safe point. */
static int check_process(const struct process *process, uint64_t start, uint64_t end)
{
	if (!events_keep_all)
		levels_lower(process);
	return check_code(process, start, end);
}

/* If the job cannot move, glibc refuses the file with its own message, and the job may have a fallback. */
static void hold_for_level(struct thread *thread)
{
	for (int trait = ISA_V2; trait <= ISA_V4; trait++)
		if (refused->level == BIT(trait))
			hold(thread, HELD_AT_START, OPTIONAL, trait_name(trait), refused->at);
}

/* ld.so makes a part of a library read-only right after it has relocated it. */
static int check_relocated(const struct process *process, uint64_t start, uint64_t end)
{
	const struct mapping *mapping = process_mapping_at(process, start);
	if (mapping == NULL || start == end || !(math_library(mapping->path) & request.watched))
		return 0;
	keep_math_variants(process, mapping->path);
	return IS_MATH;
}

static int restore(const struct process *process, uint64_t start, uint64_t end)
{
	(void)start, (void)end;
	bit_counts_remove(process);
	return 0;
}

static int leave(const struct process *process, uint64_t start, uint64_t end)
{
	levels_raise(process);
	return bit_counts_are_used() ? restore(process, start, end) : 0;
}

void loads_leave(pid_t tid)
{
	if (bit_counts_are_used() || (request.watched & ISA_LEVELS))
		in_child(leave, tid, 0, 0);
}

void loads_check_process(const struct thread *thread, int is_needed)
{
	struct user_regs_struct regs;
	int is_64_bit = trace(PTRACE_GETREGS, thread->tid, 0, &regs) == 0 && regs.cs == CODE_SEGMENT_64;
	int found = is_64_bit && !thread->is_init ? in_child(check_process, thread->tid, 0, UINT64_MAX) : 0;
	EACH_THREAD_OF (each, thread->process) {
		each->is_dismissed = each->is_init || !(is_needed || (found & NEEDS_TRACER));
		each->uses_ptrace = (found & USES_PTRACE) != 0;
		if ((found & HAS_OTHER_MATH) && process_is_unstarted(each->tid))
			hold(each, HELD_AT_START, OPTIONAL, trait_name(LIBM), regs.rip);
		if (found & IS_REFUSED)
			hold_for_level(each);
	}
}

/* Leaves the thread's process to the tracer that it is about to get. */
static void give_way(pid_t tid, pid_t process)
{
	events_park(process);
	if (bit_counts_are_used())
		in_child(restore, tid, 0, 0);
	events_detach(process);
}

/* At the entry of a call, its result is -ENOSYS. LeakSanitizer traces its own process from an untraced clone. */
void loads_on_syscall(struct thread *thread, const struct user_regs_struct *regs)
{
	long number = (long)regs->orig_rax, result = (long)regs->rax;
	if (result == -ENOSYS && thread->uses_ptrace &&
	    ((number == SYS_ptrace && regs->rdi == PTRACE_TRACEME) ||
	     (number == SYS_clone && (regs->rdi & CLONE_UNTRACED)))) {
		thread->is_parked = 1;
		return give_way(thread->tid, thread->process);
	}
	if (result < 0)
		return;
	/* ld.so closes a file without mapping it if it has the library under another name. */
	if (thread->is_mapping && number == SYS_mmap && (regs->rdx & PROT_EXEC)) {
		thread->math_loads += thread->opens_math;
		thread->opens_math = 0;
		int found = in_child(check_code, thread->tid, regs->rax, regs->rax + regs->rsi);
		if (found & IS_REFUSED)
			hold_for_level(thread);
		if (found & USES_PTRACE)
			EACH_THREAD_OF (each, thread->process)
				each->uses_ptrace = 1;
	}
	thread->is_mapping &= number != SYS_close;
	if (thread->math_loads > 0 && number == SYS_mprotect && regs->rdx == PROT_READ &&
	    (in_child(check_relocated, thread->tid, regs->rdi, regs->rdi + regs->rsi) & IS_MATH))
		thread->math_loads--;
}

/* An exec ends the other threads, and gives this one the ID of its process. */
static void attach_in_exec(pid_t tid, pid_t process)
{
	long long start = monotonic_ms();
	int is_new = thread_seize(tid, process);
	struct thread *thread = thread_of(tid) != NULL ? thread_of(tid) : thread_of(process);
	if (thread == NULL)
		return;
	thread->has_own_stop = monotonic_ms() - start >= EXEC_WAIT_MS;
	thread->has_new_program = 1;
	thread->is_dismissed |= is_new;
	thread_interrupt(thread);
}

static void attach_in_open(pid_t tid, pid_t process, int flags)
{
	threads_keep(process);
	struct thread *thread = thread_of(tid);
	if (thread == NULL)
		return;
	thread->is_mapping = 1;
	thread->opens_math = (flags & LOADS_MATH) != 0;
	thread->has_new_program = (flags & LOADS_PROGRAM) != 0;
	thread_interrupt(thread);
	ignored_review();
}

/* Any process of the user can send the signal, so only a thread of the job is traced for it. */
void loads_on_request(const siginfo_t *info)
{
	int flags = info->si_value.sival_int;
	pid_t tid = flags & TID_BITS, process = (pid_t)thread_status(tid, "Tgid:", 10);
	pid_t tracer = (pid_t)thread_status(tid, "TracerPid:", 10);
	int is_free = tracer == 0 || tracer == getpid(), is_ours = is_in_job(process);
	if (is_ours && !is_free && (flags & LOADS_LZCNT))
		return state_hold(FATAL, trait_name(LZCNT), "a program under a debugger");
	if (is_ours && is_free && (flags & LOADS_IN_EXEC))
		attach_in_exec(tid, process);
	else if (is_ours && is_free)
		attach_in_open(tid, process, flags);
	kill(info->si_pid, SIGUSR1);
}
