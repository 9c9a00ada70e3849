/* The stub of a continuation, and its installation in a thread. */
#define _GNU_SOURCE
#include "continuation.h"

#include <string.h>
#include <sys/mman.h>

enum { RED_ZONE = 128, STUB_BYTES = 96 };

/* The stub returns with a jump through %rcx, which every system call overwrites with the return address. */
__asm__(".pushsection .rodata\n"
        "continuation_stub:\n"
        "1:  syscall\n"
        "    test %rax, %rax\n"
        "    js 2f\n"
        "    add %rax, (%rsp)\n"
        "    cmp %rax, %rdx\n"
        "    jne 3f\n"
        "    xor %eax, %eax\n"
        "    xchg %rax, 8(%rsp)\n"
        "    mov 16(%rsp), %rsi\n"
        "    mov 24(%rsp), %rdx\n"
        "    test %rax, %rax\n"
        "    jnz 1b\n"
        "    jmp 3f\n"
        "2:  cmpq $0, (%rsp)\n" /* an error is reported only if nothing was transferred */
        "    je 4f\n"
        "3:  mov (%rsp), %rax\n"
        "4:  add $88, %rsp\n"
        "    pop %rdi; pop %rsi; pop %rdx; pop %r10; pop %r8; pop %r9; popfq; pop %rcx\n"
        "    lea 128(%rsp), %rsp\n"
        "    jmp *%rcx\n"
        ".org continuation_stub + 96, 0xcc\n"
        ".popsection\n");
extern const unsigned char continuation_stub[STUB_BYTES] __attribute__((visibility("hidden")));
_Static_assert(offsetof(struct frame, arguments) == 88, "the stub skips this much of the frame");

static int is_stub(pid_t tid, uint64_t at)
{
	unsigned char code[STUB_BYTES];
	return tracee_read(tid, at, code, sizeof code) == 0 && memcmp(code, continuation_stub, sizeof code) == 0;
}

struct continuation continuation_begin(const struct stopped_thread *thread)
{
	struct continuation begun = { .regs = thread->regs };
	uint64_t site = thread->regs.rip - SYSCALL_BYTES;
	if (is_stub(thread->tid, site) && tracee_read(thread->tid, begun.regs.rsp, &begun.frame, sizeof begun.frame) == 0) {
		begun.stub = site;
	} else {
		begun.frame = (struct frame){ .flags = begun.regs.eflags, .return_address = begun.regs.rip };
		for (int i = 0; i < 6; i++)
			begun.frame.arguments[i] = *argument_of(&begun.regs, i);
		begun.regs.rsp -= RED_ZONE + sizeof begun.frame;
	}
	begun.data_address = begun.regs.rsp + offsetof(struct frame, data);
	return begun;
}

/* Returns the stub's address, or 0. */
static uint64_t provide_stub(const struct stopped_thread *thread)
{
	const uint64_t arguments[6] = { STUB_ADDRESS, STUB_BYTES, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, ~0ULL };
	if (is_stub(thread->tid, STUB_ADDRESS))
		return STUB_ADDRESS;
	long page = thread->map(thread->context, arguments);
	return page > 0 && tracee_write(thread->tid, (uint64_t)page, continuation_stub, STUB_BYTES) == 0 ? (uint64_t)page : 0;
}

/* The thread appears to be interrupted in the stub's call, so a signal handler ends that as it would the program's. */
int continuation_install(struct stopped_thread *thread, struct continuation *continuation)
{
	uint64_t stub = continuation->stub != 0 ? continuation->stub : provide_stub(thread);
	if (stub == 0 || tracee_write(thread->tid, continuation->regs.rsp, &continuation->frame, sizeof(struct frame)) < 0)
		return -1;
	thread->regs = continuation->regs;
	thread->regs.rip = stub + SYSCALL_BYTES;
	thread->regs.rax = (uint64_t)-RESTART_NO_HANDLER;
	return 0;
}
