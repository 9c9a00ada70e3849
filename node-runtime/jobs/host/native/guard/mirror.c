/* The child copies each page when it is first touched. The code is the job's, so a seccomp filter confines it. */
#define _GNU_SOURCE
#include "mirror.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAGE = 4096, FD_MEMORY = 0, TIMEOUT_SECONDS = 60 };

/* ASan calls sigaltstack before a function that does not return, such as _exit, and the filter forbids that. */
static void leave(int status)
{
	syscall(SYS_exit_group, status);
}

static void copy_page(int signal, siginfo_t *info, void *context)
{
	(void)signal, (void)context;
	void *page = (void *)((uintptr_t)info->si_addr & -(uintptr_t)PAGE);
	if (mmap(page, PAGE, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) !=
	            page ||
	    pread(FD_MEMORY, page, PAGE, (off_t)(uintptr_t)page) != PAGE)
		leave(1);
}

static int confine(void)
{
#define ALLOW(number) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
	struct sock_filter steps[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		ALLOW(SYS_mmap),
		ALLOW(SYS_pread64),
		ALLOW(SYS_rt_sigreturn),
		ALLOW(SYS_exit_group),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
	};
	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){ sizeof steps / sizeof *steps, steps });
}

/* The reservation fails if this program's own memory happens to be at the addresses of the job's glibc. */
static int enter(const struct process *process)
{
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++)
		if (is_glibc(its->path) && mmap((void *)its->start, its->end - its->start, PROT_NONE,
		                                MAP_FIXED_NOREPLACE | MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED)
			return -1;
	signal(SIGALRM, SIG_DFL);
	alarm(TIMEOUT_SECONDS);
	if (sigaction(SIGSEGV, &(struct sigaction){ .sa_sigaction = copy_page, .sa_flags = SA_SIGINFO }, NULL) < 0 ||
	    dup2(process->memory, FD_MEMORY) < 0 || syscall(SYS_close_range, FD_MEMORY + 1, ~0U, 0) < 0)
		return -1;
	return confine();
}

int mirror_run(const struct process *process, int (*work)(void *result), void *result)
{
	int status = -1;
	pid_t child = fork();
	if (child == 0)
		leave(enter(process) < 0 || work(result) < 0);
	while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	return status == 0 ? 0 : -1;
}
