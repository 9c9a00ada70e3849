/* Identifies the job or the local user behind a request of the kernel. */
#define _GNU_SOURCE
#include "caller.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"

/* The numbers of open, creat and openat for 32-bit programs. The 64-bit calls with these numbers take no path. */
enum { OPEN_32 = 5, CREAT_32 = 8, OPENAT_32 = 295 };
enum { SLEEP_POLLS = 50, SLEEP_POLL_US = 200 };

int parse_job(const char *name, struct job *job)
{
	return sscanf(name, ".job,%u,%15[0-9a-f-],%45[0-9a-f:]", &job->uid, job->key, job->home) == 3;
}

int job_of(struct node *node, struct job *job)
{
	return parse_job(node_above(node, NODE_TOP)->name, job);
}

int may_use(const struct kernel_request *request)
{
	struct job job;
	return !job_of(request->node, &job) || request->head->uid == 0 || request->head->uid == job.uid;
}

void read_caller(const struct kernel_request *request, const char *name, char *text, size_t capacity)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%u/%s", request->head->pid, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t length = fd < 0 ? 0 : read_some(fd, text, capacity - 1);
	text[length < 0 ? 0 : length] = 0;
	if (fd >= 0)
		close(fd);
}

/* The kernel shows the caller's system call only once she sleeps, which she does until she has her answer. */
enum intent intent_of(const struct kernel_request *request)
{
	char text[256];
	long call = -1;
	unsigned long long second = 0, third = 0;
	for (int i = 0; i < SLEEP_POLLS; i++) {
		read_caller(request, "syscall", text, sizeof text);
		if (strncmp(text, "running", 7) != 0)
			break;
		usleep(SLEEP_POLL_US);
	}
	sscanf(text, "%ld %*x %llx %llx", &call, &second, &third);
	if (call == SYS_open || call == OPEN_32)
		return second & O_CREAT ? INTENT_CREATE : INTENT_OPEN;
	if (call == SYS_openat || call == OPENAT_32)
		return third & O_CREAT ? INTENT_CREATE : INTENT_OPEN;
	if (call == SYS_readlink || call == SYS_readlinkat)
		return INTENT_READLINK;
	return call == SYS_creat || call == CREAT_32 ? INTENT_CREATE : INTENT_UNKNOWN;
}

void caller_hello(const struct kernel_request *request, int is_local, char hello[MAX_HELLO])
{
	static const char label[] = "\nGroups:\t";
	char status[MAX_HELLO - 64] = "";
	struct job job;
	if (job_of(request->node, &job)) {
		snprintf(hello, MAX_HELLO, "job %s %s\n", job.key, job.home);
		return;
	}
	if (is_local)
		read_caller(request, "status", status, sizeof status);
	const char *line = strstr(status, label), *groups = line == NULL ? "" : line + strlen(label);
	/* Each group ends with a space. One that the buffer has cut short is left out. */
	int length = (int)strcspn(groups, "\n");
	while (length > 0 && groups[length - 1] != ' ')
		length--;
	snprintf(hello, MAX_HELLO, "user %u %u %.*s\n", request->head->uid, request->head->gid, length, groups);
}
