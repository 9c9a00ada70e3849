/* Reads and writes a traced task's registers and memory, and injects system calls into it. */
#define _GNU_SOURCE
#include "task.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "native/tracing/mappings.h"
#include "trampoline.h"

#define GET_RSEQ_CONFIGURATION 0x420f

enum { WAIT_TIMEOUT_S = 30, MAX_PROC_BYTES = 64 << 20, SYSCALL_STOP = SIGTRAP | 0x80 };

static const uint64_t ALL_SIGNALS = ~0ULL;

/* A new task can stop before its creator reports it. */
static pid_t stopped_early, created;

int proc_open(pid_t pid, const char *name, int flags)
{
	char path[96];
	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
	int fd = open(path, flags | O_CLOEXEC);
	if (fd < 0)
		fail(path, errno);
	return fd;
}

char *proc_read(pid_t pid, const char *name)
{
	char path[96];
	size_t length;
	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *text = fd < 0 ? NULL : read_whole(fd, MAX_PROC_BYTES, &length);
	close(fd);
	return text;
}

/* Waits for all tasks, because the kernel reports a leader's exit or exec only after its threads have been reaped. */
int task_wait(pid_t tid)
{
	int status = -1;
	pid_t reported;
	alarm(WAIT_TIMEOUT_S);
	while ((reported = waitpid(-1, &status, __WALL)) > 0 && reported != tid)
		if (WIFSTOPPED(status))
			stopped_early = reported;
	alarm(0);
	return reported == tid ? status : -1;
}

pid_t task_created(void)
{
	if (stopped_early != created && !WIFSTOPPED(task_wait(created)))
		fail("new task", ESRCH);
	return created;
}

void task_load(struct task *task, pid_t tid, struct space *space)
{
	*task = (struct task){ .tid = tid, .space = space };
	if (ptrace(PTRACE_GETREGS, tid, 0, &task->regs) < 0 ||
	    ptrace(PTRACE_GETSIGMASK, tid, sizeof task->blocked, &task->blocked) < 0)
		fail("registers", errno);
}

/* The mask comes first: until the registers are back, the trampoline would restore it. */
int task_store(const struct task *task)
{
	if (ptrace(PTRACE_SETSIGMASK, task->tid, sizeof task->blocked, &task->blocked) < 0)
		return -1;
	return (int)ptrace(PTRACE_SETREGS, task->tid, 0, &task->regs);
}

void space_read(const struct space *space, uint64_t at, void *bytes, size_t length)
{
	errno = EIO;
	if (pread(space->memory, bytes, length, (off_t)at) != (ssize_t)length)
		fail("reading memory", errno);
}

void space_write(const struct space *space, uint64_t at, const void *bytes, size_t length)
{
	errno = EIO;
	if (pwrite(space->memory, bytes, length, (off_t)at) != (ssize_t)length)
		fail("writing memory", errno);
}

static void find_specials(struct space *space, pid_t pid)
{
	char *maps = proc_read(pid, "maps"), *rest = maps;
	struct mapping mapping;
	int has_code = 0;
	while (!has_code && rest != NULL && mapping_next(&rest, &mapping) > 0) {
		has_code = strcmp(mapping.path, "[vdso]") == 0;
		if ((has_code || strncmp(mapping.path, "[vvar", 5) == 0) && space->special_count < MAX_SPECIALS)
			space->specials[space->special_count++] = (struct range){ mapping.start, mapping.end };
	}
	free(maps);
	if (!has_code)
		fail("finding the vDSO", ENOENT);
}

/* The vDSO has syscall instructions of its own, so a copy's code is never changed. */
static uint64_t find_syscall_instruction(const struct space *space, struct range vdso)
{
	char page[PAGE];
	for (uint64_t at = vdso.start; at < vdso.end; at += PAGE) {
		space_read(space, at, page, sizeof page);
		const char *found = memmem(page, sizeof page, "\x0f\x05", 2);
		if (found != NULL)
			return at + (uint64_t)(found - page);
	}
	fail("finding a syscall instruction", ENOENT);
}

/* An original's trampoline goes to the end of the vDSO, which holds only padding and section headers. */
void space_open(struct space *space, pid_t pid, int is_original)
{
	if (space->memory > 0)
		close(space->memory);
	*space = (struct space){ .memory = proc_open(pid, "mem", O_RDWR), .is_original = is_original };
	find_specials(space, pid);
	struct range vdso = space->specials[space->special_count - 1];
	space->site = is_original ? vdso.end - TRAMPOLINE_BYTES : find_syscall_instruction(space, vdso);
}

/* Runs the task to its next syscall entry or exit. SIGSTOP is passed on, and takes effect when the task is released. */
static int run_to_syscall_stop(pid_t tid)
{
	for (long number = 0; ptrace(PTRACE_SYSCALL, tid, 0, number) == 0;) {
		unsigned long message;
		int status = task_wait(tid), event = status >> 16;
		if (!WIFSTOPPED(status))
			return -1;
		if (WSTOPSIG(status) == SYSCALL_STOP)
			return 0;
		number = event == 0 ? WSTOPSIG(status) : 0;
		if (number != 0 && number != SIGSTOP)
			return -1;
		if ((event == PTRACE_EVENT_FORK || event == PTRACE_EVENT_CLONE) &&
		    ptrace(PTRACE_GETEVENTMSG, tid, 0, &message) == 0)
			created = (pid_t)message;
	}
	return -1;
}

/* Leaves the task at the call's exit with all signals blocked. Returns -1 if it did not get there. */
static int run_syscall(const struct task *task, long number, const uint64_t args[6], long *result)
{
	struct user_regs_struct regs = task->regs;
	regs.rip = task->space->site;
	regs.rax = (uint64_t)number;
	regs.orig_rax = ~0ULL; /* keeps the kernel from restarting the call that was interrupted */
	regs.rdi = args[0];
	regs.rsi = args[1];
	regs.rdx = args[2];
	regs.r10 = args[3];
	regs.r8 = args[4];
	regs.r9 = args[5];
	if (ptrace(PTRACE_SETREGS, task->tid, 0, &regs) < 0 ||
	    ptrace(PTRACE_SETSIGMASK, task->tid, sizeof ALL_SIGNALS, &ALL_SIGNALS) < 0 ||
	    run_to_syscall_stop(task->tid) < 0 || run_to_syscall_stop(task->tid) < 0 ||
	    ptrace(PTRACE_GETREGS, task->tid, 0, &regs) < 0)
		return -1;
	*result = (long)regs.rax;
	return 0;
}

long task_syscall(struct task *task, long number, const uint64_t args[6])
{
	const struct space *space = task->space;
	unsigned char saved[TRAMPOLINE_BYTES], code[TRAMPOLINE_BYTES];
	long result;
	if (space->is_original) {
		space_read(space, space->site, saved, sizeof saved);
		trampoline_make(code, &task->regs, task->blocked);
		space_write(space, space->site, code, sizeof code);
	}
	if (run_syscall(task, number, args, &result) < 0)
		return -ESRCH;
	if (number == SYS_execve && result == 0)
		return 0;
	if (task_store(task) < 0)
		return -ESRCH;
	if (space->is_original)
		space_write(space, space->site, saved, sizeof saved);
	return result;
}

void scratch_map(struct task *task, uint64_t at)
{
	uint64_t flags = MAP_PRIVATE | MAP_ANONYMOUS | (at == 0 ? 0 : MAP_FIXED);
	long result = task_call(task, SYS_mmap, at, SCRATCH_BYTES, PROT_READ | PROT_WRITE, flags, ~0ULL);
	task->space->scratch = (uint64_t)must(result, "mmap");
}

void scratch_unmap(struct task *task)
{
	must(task_call(task, SYS_munmap, task->space->scratch, SCRATCH_BYTES), "munmap");
	task->space->scratch = 0;
}

struct rseq_registration rseq_of(const struct task *task)
{
	struct rseq_registration rseq = { 0 };
	if (ptrace(GET_RSEQ_CONFIGURATION, task->tid, sizeof rseq, &rseq) < 0)
		fail("reading its rseq registration", errno);
	return rseq;
}

int task_peek_signal(const struct task *task, enum signal_queue queue, uint64_t index, siginfo_t *info)
{
	struct {
		uint64_t offset;
		uint32_t flags, count;
	} range = { index, queue, 1 };
	return ptrace(PTRACE_PEEKSIGINFO, task->tid, &range, info) == 1;
}

uint64_t read_stat(pid_t pid, enum stat_field field)
{
	char *text = proc_read(pid, "stat");
	uint64_t value = stat_number(text, field);
	free(text);
	return value;
}

void scratch_copy(const struct task *from, const struct task *to, size_t length)
{
	unsigned char bytes[PAGE];
	space_read(from->space, from->space->scratch, bytes, length);
	space_write(to->space, to->space->scratch, bytes, length);
}

uint64_t scratch_value(const struct task *task)
{
	uint64_t value;
	space_read(task->space, task->space->scratch, &value, sizeof value);
	return value;
}

/* Copies a string to the scratch area below `*top`, and returns its address. */
static uint64_t push_string(const struct space *space, uint64_t *top, const char *text)
{
	size_t size = strlen(text) + 1;
	if (size > *top - (space->scratch + PAGE))
		fail("arguments", E2BIG);
	*top -= size;
	space_write(space, *top, text, size);
	return *top;
}

long task_exec(struct task *task, const char *path, char *const *args, const char *variable)
{
	enum { ARGS_AT = 2, SLOTS = PAGE / sizeof(uint64_t) };
	struct space *space = task->space;
	uint64_t pointers[SLOTS] = { 0 }, top = space->scratch + SCRATCH_BYTES;
	uint64_t file = push_string(space, &top, path);
	pointers[0] = variable == NULL ? 0 : push_string(space, &top, variable);
	for (size_t i = 0; args[i] != NULL && ARGS_AT + i + 1 < SLOTS; i++)
		pointers[ARGS_AT + i] = push_string(space, &top, args[i]);
	space_write(space, space->scratch, pointers, sizeof pointers);
	long result = task_call(task, SYS_execve, file, space->scratch + ARGS_AT * sizeof(uint64_t), space->scratch);
	if (result != 0)
		return result;
	space_open(space, task->tid, 0);
	task_load(task, task->tid, space);
	return 0;
}
