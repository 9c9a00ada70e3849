/* docs/internals/cpus.md lists the conditions of a safe point. */
#define _GNU_SOURCE
#include "safe-point.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "events.h"
#include "native/io.h"
#include "registers.h"
#include "request.h"
#include "scans.h"

enum { MAX_STEPS = 4000, MAX_STACK_BYTES = 1 << 20, SYSCALL_CODE = 0x050f, STEP_STATUS = SIGTRAP << 8 | 0x7f };

/* Offsets in the kernel's struct rt_sigframe, and in the XSAVE area that follows it after some padding. */
enum {
	ALTERNATE_STACK = 24,
	ALTERNATE_SIZE = 40,
	SAVED_RIP = 176,
	AREA_POINTER = 232,
	FRAME_BYTES = 440,
	MAX_PADDING = 128
};
enum { AREA_MAGIC = 464, AREA_SIZE = 480, MAGIC = 0x46505853 };

static int is_same_layout(void)
{
	return request.xsave_mask == own_xsave_mask() && request.xsave_bytes == own_xsave_bytes();
}

/* Whether an XSAVE area that was written here can be loaded on the target. */
static int only_gains_registers(void)
{
	uint32_t own = own_xsave_mask();
	return is_same_layout() || (!(own & SETS_AVX512) && (own & SET_AVX & ~request.xsave_mask) == 0);
}

static int is_syscall(const struct process *process, uint64_t at)
{
	uint16_t code;
	return process_read(process, at, &code, sizeof code) == 0 && code == SYSCALL_CODE;
}

/* libc makes no system call in the functions that get patched. ld.so makes its own while its work is half done. */
static int is_safe_place(const struct process *process, const struct loader *loader, uint64_t at)
{
	const struct mapping *mapping = process_mapping_at(process, at);
	int is_at_call = is_syscall(process, at) || is_syscall(process, at - SYSCALL_BYTES);
	if (mapping == NULL || is_vdso(process, mapping))
		return is_at_call;
	if (is_in_trampoline(loader, at) || (!request.lowers && only_gains_registers()))
		return !is_in_trampoline(loader, at);
	return !is_named(mapping->path, LOADER_NAME) && (is_at_call || !is_named(mapping->path, LIBC_NAME));
}

/* No handler may start meanwhile. Blocking a signal that an instruction raises would reset its handler. */
static const char *step_out(const struct process *process, const struct loader *loader, pid_t tid,
                            struct user_regs_struct *regs)
{
	const uint64_t raised = 1U << (SIGILL - 1) | 1U << (SIGTRAP - 1) | 1U << (SIGBUS - 1) | 1U << (SIGFPE - 1) |
	                        1U << (SIGSEGV - 1);
	uint64_t blocked, others = ~raised;
	int status = STEP_STATUS, is_safe = is_safe_place(process, loader, regs->rip);
	if (is_safe)
		return NULL;
	int steps = (long)regs->orig_rax >= 0 && interrupted_with(regs) >= RESTART_SYS ? MAX_STEPS : 0;
	if (steps > 0 || trace(PTRACE_GETSIGMASK, tid, sizeof blocked, &blocked) < 0 ||
	    trace(PTRACE_SETSIGMASK, tid, sizeof others, &others) < 0)
		return "a thread waits in ld.so";
	for (; !is_safe && steps < MAX_STEPS && !is_syscall(process, regs->rip) &&
	       trace(PTRACE_SINGLESTEP, tid, 0, NULL) == 0;
	     steps++) {
		while (waitpid(tid, &status, __WALL) < 0 && errno == EINTR)
			;
		if (status >> 16 == PTRACE_EVENT_STOP)
			status = STEP_STATUS;
		if (status != STEP_STATUS || trace(PTRACE_GETREGS, tid, 0, regs) < 0)
			break;
		is_safe = is_safe_place(process, loader, regs->rip);
	}
	trace(PTRACE_SETSIGMASK, tid, sizeof blocked, &blocked);
	if (status != STEP_STATUS)
		events_handle(tid, status);
	return is_safe ? NULL : "a thread does not leave glibc";
}

/*
 * glibc's string functions leave dead values in the registers of AVX-512. No call preserves those, so they can be live
 * only in a file that uses them itself.
 */
static uint32_t live_sets(const struct process *process, uint64_t at)
{
	const struct mapping *mapping = process_mapping_at(process, at);
	int is_inside_glibc = mapping != NULL && is_glibc(mapping->path) && math_library(mapping->path) == 0 &&
	                      !is_syscall(process, at) && !is_syscall(process, at - SYSCALL_BYTES);
	uint64_t traits = mapping == NULL || is_inside_glibc ? BIT(UNKNOWN) : mapping_traits(process, mapping);
	int has_avx512_code = (traits & (BIT(AVX512) | BIT(LIBMVEC) | BIT(GENERATED) | BIT(UNKNOWN))) != 0;
	return own_xsave_mask() & ~(uint32_t)(SETS_LEGACY | SETS_MPX | SET_PKRU | (has_avx512_code ? 0 : SETS_AVX512));
}

/* Returns the offset of the frame's XSAVE area, or 0 if these bytes, which are at `at`, are not a signal frame. */
static size_t frame_area(const struct process *process, const uint8_t *frame, size_t length, uint64_t at)
{
	static const char sigreturn[] = "\x0f\0\0\0\x0f\x05";
	char code[16];
	uint64_t offset = get_u64le(frame + AREA_POINTER) - at;
	if (offset < FRAME_BYTES || offset > FRAME_BYTES + MAX_PADDING || offset + FXSAVE_BYTES > length ||
	    get_u32le(frame + offset + AREA_MAGIC) != MAGIC)
		return 0;
	return process_read(process, get_u64le(frame), code, sizeof code) == 0 &&
	                       memmem(code, sizeof code, sigreturn, sizeof sigreturn - 1) != NULL
	               ? offset
	               : 0;
}

/* Another layout loses the upper halves of a frame's registers without an error. Go leaves stale frames on unused
 * stacks. */
static int has_unsafe_frame(const struct process *process, const struct loader *loader, uint64_t top)
{
	const struct mapping *mapping = process_mapping_at(process, top);
	size_t length = mapping == NULL                        ? 0
	                : mapping->end - top < MAX_STACK_BYTES ? mapping->end - top
	                                                       : MAX_STACK_BYTES;
	uint8_t *stack = process_copy(process, top, length);
	int is_unsafe = stack == NULL;
	for (size_t i = 0; !is_unsafe && i + FRAME_BYTES < length; i += sizeof(uint64_t)) {
		const uint8_t *frame = stack + i;
		size_t area = frame_area(process, frame, length - i, top + i);
		uint64_t other_stack = get_u64le(frame + ALTERNATE_STACK),
			 other_size = get_u64le(frame + ALTERNATE_SIZE);
		if (area == 0 || (top + i - other_stack < other_size && top - other_stack >= other_size))
			continue;
		size_t size = get_u32le(frame + area + AREA_SIZE), available = length - i - area;
		is_unsafe = (!is_same_layout() && sets_in_use(frame + area, size < available ? size : available,
		                                              live_sets(process, get_u64le(frame + SAVED_RIP))) != 0) ||
		            (request.lowers && !is_safe_place(process, loader, get_u64le(frame + SAVED_RIP)));
	}
	free(stack);
	return is_unsafe;
}

const char *reach_safe_point(const struct process *process, const struct loader *loader, pid_t tid)
{
	struct user_regs_struct regs;
	if (trace(PTRACE_GETREGS, tid, 0, &regs) < 0)
		return "a thread is exiting";
	const char *reason = step_out(process, loader, tid, &regs);
	if (reason != NULL)
		return reason;
	if (thread_sets_in_use(tid, live_sets(process, regs.rip) & ~request.xsave_mask) != 0)
		return "a thread uses registers that the target lacks";
	return has_unsafe_frame(process, loader, (regs.rsp - sizeof(uint64_t)) & ~7ULL)
	               ? "a thread is in a signal handler"
	               : NULL;
}
