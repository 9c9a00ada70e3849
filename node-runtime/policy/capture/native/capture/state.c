/* Gives the copies what the kernel holds for their originals: pids, threads, registers and signal actions. */
#define _GNU_SOURCE
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "native/pid-counter.h"
#include "process.h"

enum { SIGACTION_BYTES = 32, NAME_BYTES = 16, MAX_XSTATE_BYTES = 32 * 1024 };
enum { THREAD_FLAGS = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM };
enum { IOPRIO_OF_THREAD = 1 };

/* Creates a task with this id inside the job, and returns its id on the host. The rest of the job is frozen. */
static pid_t clone_with_id(struct task *creator, uint64_t flags, pid_t id)
{
	pid_t next = pid_counter_exchange(id);
	if (next < 0)
		fail("setting the next pid", errno);
	if (must(task_call(creator, SYS_clone, flags), "clone") != id)
		fail("keeping its pid", EEXIST);
	pid_t created = task_created();
	/* Later tasks get their ids from the job's own range. */
	if (pid_counter_exchange(next) < 0)
		fail("setting the next pid", errno);
	return created;
}

void state_fork(struct process *parent, struct process *child)
{
	pid_t pid = clone_with_id(&parent->copies[0], SIGCHLD, child->pid);
	space_open(&child->copy, pid, 0);
	child->copy.scratch = parent->copy.scratch;
	task_load(&child->copies[0], pid, &child->copy);
}

/* tee(2) leaves the data in the original's pipe, in case that resumes. */
void state_copy_pipe(struct process *process, int from, int to)
{
	int source = original_descriptor(process, from), target = copy_descriptor(to), length = 0;
	errno = ENOSPC;
	if (fcntl(target, F_SETPIPE_SZ, fcntl(source, F_GETPIPE_SZ)) < 0 || ioctl(source, FIONREAD, &length) < 0 ||
	    (length > 0 && tee(source, target, INT_MAX, SPLICE_F_NONBLOCK) != length))
		fail("copying a pipe", errno);
	close(source);
	close(target);
}

static void copy_signal_actions(struct task *from, struct task *to, uint64_t handled)
{
	handled |= 1ULL << (SIGCHLD - 1); /* its default action can have flags */
	for (uint64_t number = 1; number <= 64; number++) {
		if (!(handled >> (number - 1) & 1))
			continue;
		must(task_call(from, SYS_rt_sigaction, number, 0, from->space->scratch, 8), "sigaction");
		scratch_copy(from, to, SIGACTION_BYTES);
		must(task_call(to, SYS_rt_sigaction, number, to->space->scratch, 0, 8), "sigaction");
	}
}

/* Tells the kernel where the heap, the stack and the arguments are. That needs no privilege. */
static void copy_layout(struct task *from, struct task *to)
{
	char vector[PAGE];
	pid_t pid = from->tid;
	int file = proc_open(pid, "auxv", O_RDONLY);
	ssize_t length = read_some(file, vector, sizeof vector);
	if (length <= 0)
		fail("reading its auxiliary vector", errno);
	close(file);
	struct prctl_mm_map layout = {
		.start_code = read_stat(pid, STAT_START_CODE), .end_code = read_stat(pid, STAT_END_CODE),
		.start_stack = read_stat(pid, STAT_START_STACK),
		.start_data = read_stat(pid, STAT_START_DATA), .end_data = read_stat(pid, STAT_END_DATA),
		.start_brk = read_stat(pid, STAT_START_BRK),
		.arg_start = read_stat(pid, STAT_ARG_START), .arg_end = read_stat(pid, STAT_ARG_END),
		.env_start = read_stat(pid, STAT_ENV_START), .env_end = read_stat(pid, STAT_ENV_END),
		.brk = (uint64_t)must(task_call(from, SYS_brk, 0), "brk"),
		.auxv = (void *)(to->space->scratch + PAGE), .auxv_size = (uint32_t)length, .exe_fd = ~0U,
	};
	space_write(to->space, to->space->scratch + PAGE, vector, (size_t)length);
	space_write(to->space, to->space->scratch, &layout, sizeof layout);
	must(task_call(to, SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, to->space->scratch, sizeof layout), "PR_SET_MM_MAP");
}

/* Copies the addresses that the thread's C library has registered with the kernel, and the thread's name. */
static void copy_registrations(struct task *from, struct task *to)
{
	struct rseq_registration rseq = rseq_of(from);
	uint64_t scratch = from->space->scratch, futexes, size;
	stack_t stack;
	must(task_call(from, SYS_prctl, PR_GET_TID_ADDRESS, scratch), "PR_GET_TID_ADDRESS");
	must(task_call(to, SYS_set_tid_address, scratch_value(from)), "set_tid_address");
	if (syscall(SYS_get_robust_list, from->tid, &futexes, &size) < 0)
		fail("get_robust_list", errno);
	must(task_call(to, SYS_set_robust_list, futexes, size), "set_robust_list");
	if (rseq.area != 0)
		must(task_call(to, SYS_rseq, rseq.area, rseq.size, 0, rseq.signature), "rseq");
	must(task_call(from, SYS_sigaltstack, 0, scratch), "sigaltstack");
	space_read(from->space, scratch, &stack, sizeof stack);
	stack.ss_flags &= ~SS_ONSTACK;
	space_write(to->space, to->space->scratch, &stack, sizeof stack);
	if (!(stack.ss_flags & SS_DISABLE))
		must(task_call(to, SYS_sigaltstack, to->space->scratch), "sigaltstack");
	must(task_call(from, SYS_prctl, PR_GET_NAME, scratch), "PR_GET_NAME");
	scratch_copy(from, to, NAME_BYTES);
	must(task_call(to, SYS_prctl, PR_SET_NAME, to->space->scratch), "PR_SET_NAME");
}

/* The hand-over's exec ends all threads but the first, so their signals cannot wait for it. Timers raise their own. */
static void copy_pending_signals(pid_t pid, const struct task *from, struct task *to)
{
	siginfo_t info;
	for (uint64_t index = 0; task_peek_signal(from, QUEUE_OF_THREAD, index, &info); index++) {
		if (info.si_code == SI_TIMER)
			continue;
		space_write(to->space, to->space->scratch, &info, sizeof info);
		must(task_call(to, SYS_rt_tgsigqueueinfo, pid, from->tid, info.si_signo, to->space->scratch), "a pending signal");
	}
}

/* A thread that has lowered its own priority keeps it low. */
static void copy_priorities(pid_t from, pid_t to)
{
	long policy = syscall(SYS_sched_getscheduler, from);
	if (policy == SCHED_BATCH || policy == SCHED_IDLE)
		syscall(SYS_sched_setscheduler, to, policy, &(struct sched_param){ 0 });
	setpriority(PRIO_PROCESS, (id_t)to, getpriority(PRIO_PROCESS, (id_t)from));
	syscall(SYS_ioprio_set, IOPRIO_OF_THREAD, to, syscall(SYS_ioprio_get, IOPRIO_OF_THREAD, from));
}

static void copy_registers(const struct task *from, struct task *to)
{
	static unsigned char state[MAX_XSTATE_BYTES];
	struct iovec buffer = { state, sizeof state };
	long set = NT_X86_XSTATE;
	if (ptrace(PTRACE_GETREGSET, from->tid, set, &buffer) < 0) {
		set = NT_PRFPREG; /* the CPU has no XSAVE */
		if (errno != ENODEV || ptrace(PTRACE_GETREGSET, from->tid, set, &buffer) < 0)
			fail("reading its vector registers", errno);
	}
	to->regs = from->regs;
	to->blocked = from->blocked;
	if (ptrace(PTRACE_SETREGSET, to->tid, set, &buffer) < 0 || task_store(to) < 0)
		fail("setting its registers", errno);
}

void state_copy(struct process *process, uint64_t handled)
{
	struct task *from = process->originals, *to = process->copies;
	scratch_map(from, 0);
	copy_signal_actions(from, to, handled);
	copy_layout(from, to);
	settings_copy_process(from, to);
	for (size_t i = 1; i < process->thread_count; i++)
		task_load(&to[i], clone_with_id(to, THREAD_FLAGS, from[i].tid), &process->copy);
	for (size_t i = 0; i < process->thread_count; i++) {
		copy_registrations(&from[i], &to[i]);
		settings_copy_thread(process, &from[i], &to[i]);
		copy_priorities(from[i].tid, to[i].tid);
		if (i > 0)
			copy_pending_signals(process->pid, &from[i], &to[i]);
	}
	scratch_unmap(from);
	scratch_unmap(to);
	for (size_t i = 0; i < process->thread_count; i++)
		copy_registers(&from[i], &to[i]);
}
