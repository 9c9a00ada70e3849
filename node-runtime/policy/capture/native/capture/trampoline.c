/* Assembles the trampoline. It uses neither the stack nor an instruction that changes the flags. */
#define _GNU_SOURCE
#include "trampoline.h"

#include <signal.h>
#include <string.h>
#include <sys/syscall.h>

#include "native/io.h"

/* The numbers of the registers in instructions. */
enum { RAX = 0, RCX = 1, RDX = 2, RSI = 6, RDI = 7, R8 = 8, R9 = 9, R10 = 10, R11 = 11 };
enum { MASK_AT = TRAMPOLINE_BYTES - 8 };

static unsigned char *put(unsigned char *at, const char *bytes, size_t length)
{
	return (unsigned char *)memcpy(at, bytes, length) + length;
}

/* movabs $value, %number */
static unsigned char *put_load(unsigned char *at, int number, uint64_t value)
{
	at[0] = number < R8 ? 0x48 : 0x49;
	at[1] = (unsigned char)(0xb8 + number % 8);
	put_u64le(at + 2, value);
	return at + 10;
}

/* Does what the kernel would do on resuming a thread in an interrupted call. */
static struct user_regs_struct restarted(struct user_regs_struct regs)
{
	long error = interrupted_with(&regs);
	if (error == RESTART_BLOCK || (error >= RESTART_SYS && error <= RESTART_NO_HANDLER)) {
		regs.rax = error == RESTART_BLOCK ? SYS_restart_syscall : regs.orig_rax;
		regs.rip -= SYSCALL_BYTES;
	}
	return regs;
}

void trampoline_make(unsigned char code[TRAMPOLINE_BYTES], const struct user_regs_struct *regs, uint64_t blocked)
{
	struct user_regs_struct resume = restarted(*regs);
	memset(code, 0, TRAMPOLINE_BYTES);
	put_u64le(code + MASK_AT, blocked);
	unsigned char *at = put(code, "\x0f\x05", SYSCALL_BYTES);

	at = put_load(at, RAX, SYS_rt_sigprocmask);
	at = put_load(at, RDI, SIG_SETMASK);
	at = put(at, "\x48\x8d\x35", 3); /* lea MASK_AT(%rip), %rsi */
	put_u32le(at, (uint32_t)(code + MASK_AT - (at + 4)));
	at = put_load(at + 4, RDX, 0);
	at = put_load(at, R10, sizeof blocked);
	at = put(at, "\x0f\x05", SYSCALL_BYTES);

	at = put_load(at, RAX, resume.rax);
	at = put_load(at, RCX, resume.rcx);
	at = put_load(at, RDX, resume.rdx);
	at = put_load(at, RSI, resume.rsi);
	at = put_load(at, RDI, resume.rdi);
	at = put_load(at, R8, resume.r8);
	at = put_load(at, R9, resume.r9);
	at = put_load(at, R10, resume.r10);
	at = put_load(at, R11, resume.r11);
	at = put(at, "\xff\x25\0\0\0\0", 6); /* jmp *0(%rip) */
	put_u64le(at, resume.rip);
}
