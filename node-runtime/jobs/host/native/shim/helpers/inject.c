/* Makes a stopped task call fcntl itself, through ptrace, because POSIX locks belong to the calling process. */
#define _GNU_SOURCE
#include "tasks.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/hold-thread.h"

#ifdef __i386__
/* Only migrations transfer locks, and CRIU does not run on 32-bit PCs. */
long fcntl_in_task(pid_t pid, int fd, int type, long long start, long long end)
{
	(void)pid, (void)fd, (void)type, (void)start, (void)end;
	return -ENOSYS;
}
#else
enum {
	RED_ZONE = 512, /* the task may be using this much below its stack pointer */
	MAX_STOPS = 8, /* a stopped task reports its stop again before it executes a step */
};

static const unsigned char SYSCALL[8] = { 0x0f, 0x05, 0xcc, 0xcc, 0xcc, 0xcc, 0xcc, 0xcc };

static int copy(pid_t pid, uint64_t at, void *bytes, size_t length, int to_task)
{
	struct iovec here = { bytes, length }, there = { (void *)(uintptr_t)at, length };
	ssize_t n = to_task ? process_vm_writev(pid, &here, 1, &there, 1, 0) : process_vm_readv(pid, &here, 1, &there, 1, 0);
	return n == (ssize_t)length ? 0 : -1;
}

/* Single-steps a system call that is patched in at the task's instruction pointer, and then restores the task. */
static long step(pid_t pid, struct user_regs_struct before, int fd, struct flock *lock)
{
	struct user_regs_struct regs = before;
	char saved[sizeof *lock];
	long code, word;
	int status;
	uint64_t scratch = (before.rsp - RED_ZONE - sizeof *lock) & ~15ULL;
	errno = 0;
	code = ptrace(PTRACE_PEEKTEXT, pid, before.rip, 0);
	if (errno != 0 || copy(pid, scratch, saved, sizeof saved, 0) < 0 || copy(pid, scratch, lock, sizeof *lock, 1) < 0)
		return -errno;
	memcpy(&word, SYSCALL, sizeof word);
	regs.rax = SYS_fcntl;
	regs.orig_rax = (uint64_t)-1;
	regs.rdi = (uint64_t)fd;
	regs.rsi = F_SETLK;
	regs.rdx = scratch;
	long result = -EIO;
	int ready = ptrace(PTRACE_POKETEXT, pid, before.rip, word) == 0 && ptrace(PTRACE_SETREGS, pid, 0, &regs) == 0;
	for (int tries = 0; ready && tries < MAX_STOPS && regs.rip == before.rip; tries++)
		ready = ptrace(PTRACE_SINGLESTEP, pid, 0, 0) == 0 && waitpid(pid, &status, __WALL) == pid && WIFSTOPPED(status) &&
		        ptrace(PTRACE_GETREGS, pid, 0, &regs) == 0;
	if (ready && regs.rip != before.rip)
		result = (long)regs.rax;
	ptrace(PTRACE_POKETEXT, pid, before.rip, code);
	copy(pid, scratch, saved, sizeof saved, 1);
	ptrace(PTRACE_SETREGS, pid, 0, &before);
	return result;
}

long fcntl_in_task(pid_t pid, int fd, int type, long long start, long long end)
{
	struct flock lock = { .l_type = (short)type, .l_whence = SEEK_SET, .l_start = start, .l_len = end < 0 ? 0 : end - start + 1 };
	struct user_regs_struct regs;
	long result = -EIO;
	if (hold_thread(pid) < 0)
		return -errno;
	/* Block the task's signals, because a pending one would interrupt the step and be lost. */
	uint64_t before, none = ~(1ULL << (SIGTRAP - 1));
	if (ptrace(PTRACE_GETREGS, pid, 0, &regs) == 0 &&
	    ptrace(PTRACE_GETSIGMASK, pid, sizeof before, &before) == 0 && ptrace(PTRACE_SETSIGMASK, pid, sizeof none, &none) == 0) {
		result = step(pid, regs, fd, &lock);
		ptrace(PTRACE_SETSIGMASK, pid, sizeof before, &before);
	}
	ptrace(PTRACE_DETACH, pid, 0, 0);
	return result;
}
#endif
