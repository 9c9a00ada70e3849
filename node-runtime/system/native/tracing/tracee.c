/* Reads and writes the memory, descriptors and /proc files of a traced thread. */
#define _GNU_SOURCE
#include "tracee.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>

#include "../raw-call.h"

long interrupted_with(const struct user_regs_struct *regs)
{
	return (long)regs->orig_rax < 0 ? 0 : -(long)regs->rax;
}

unsigned long long *argument_of(struct user_regs_struct *regs, int index)
{
	void *const all[] = { &regs->rdi, &regs->rsi, &regs->rdx, &regs->r10, &regs->r8, &regs->r9 };
	return all[index];
}

long trace(long request, pid_t tid, uint64_t address, void *data)
{
	return call(SYS_ptrace, request, tid, (long)address, (long)data);
}

int tracee_read(pid_t tid, uint64_t at, void *bytes, size_t length)
{
	for (size_t i = 0; i < length; i += sizeof(long))
		if (trace(PTRACE_PEEKDATA, tid, at + i, (char *)bytes + i) < 0)
			return -1;
	return 0;
}

int tracee_write(pid_t tid, uint64_t at, const void *bytes, size_t length)
{
	for (size_t i = 0; i < length; i += sizeof(long)) {
		void *word;
		memcpy(&word, (const char *)bytes + i, sizeof word);
		if (trace(PTRACE_POKEDATA, tid, at + i, word) < 0)
			return -1;
	}
	return 0;
}

const char *tracee_file(pid_t tid, const char *name)
{
	static char text[4096];
	char path[64];
	if (tid == 0)
		snprintf(path, sizeof path, "/proc/thread-self/%s", name);
	else
		snprintf(path, sizeof path, "/proc/%d/task/%d/%s", (int)tid, (int)tid, name);
	long fd = call(SYS_openat, AT_FDCWD, (long)path, O_RDONLY | O_CLOEXEC, 0);
	long length = call(SYS_read, fd, (long)text, sizeof text - 1, 0);
	call(SYS_close, fd, 0, 0, 0);
	text[length < 0 ? 0 : length] = 0;
	return text;
}

int tracee_descriptor(pid_t tid, int fd)
{
	static const char field[] = "\nTgid:";
	const char *leader = strstr(tracee_file(tid, "status"), field);
	long process = leader == NULL ? -1 : call(SYS_pidfd_open, atoi(leader + strlen(field)), 0, 0, 0);
	long own = call(SYS_pidfd_getfd, process, fd, 0, 0);
	call(SYS_close, process, 0, 0, 0);
	return (int)own;
}
