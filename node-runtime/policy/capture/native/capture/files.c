/* Copies the contents of a file that has no name, or none that the job could open. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "process.h"

/* The user may have replaced a name in /dev/shm, so nothing is really opened before its identity is known. */
static int open_checked(const char *path, uint64_t device, uint64_t inode, off_t *size)
{
	char link[32];
	struct stat state;
	int pinned = open(path, O_PATH | O_CLOEXEC);
	if (pinned < 0 || fstat(pinned, &state) < 0)
		fail("opening it", errno);
	if (!S_ISREG(state.st_mode) || state.st_dev != device || state.st_ino != inode)
		fail("opening it", ESTALE);
	snprintf(link, sizeof link, "/proc/self/fd/%d", pinned);
	int fd = open(link, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		fail("opening it", errno);
	close(pinned);
	*size = state.st_size;
	return fd;
}

/* The copy writes the data itself, so that it counts towards the job's memory and the user's quota. */
static void copy_range(struct task *task, int from, int to, off_t at, off_t end)
{
	static char bytes[SCRATCH_BYTES];
	while (at < end) {
		ssize_t length = pread(from, bytes, end - at < SCRATCH_BYTES ? (size_t)(end - at) : sizeof bytes, at);
		if (length <= 0)
			fail("reading it", length < 0 ? errno : ENODATA);
		space_write(task->space, task->space->scratch, bytes, (size_t)length);
		at += must(task_call(task, SYS_pwrite64, to, task->space->scratch, length, at), "writing it");
	}
}

void files_fill(struct process *process, const char *source, uint64_t device, uint64_t inode, int to)
{
	off_t size, end = 0;
	int from = open_checked(source, device, inode, &size);
	must(task_call(process->copies, SYS_ftruncate, to, size), "setting its size");
	for (off_t at; (at = lseek(from, end, SEEK_DATA)) >= 0;) {
		if ((end = lseek(from, at, SEEK_HOLE)) < 0)
			fail("reading it", errno);
		copy_range(process->copies, from, to, at, end);
	}
	if (errno != ENXIO)
		fail("reading it", errno);
	/* homefs reports a failed write only when a descriptor of the file is closed. */
	must(task_call(process->copies, SYS_close, must(task_call(process->copies, SYS_dup, to), "dup")), "writing it");
	close(from);
}
