/* Seizes, interrupts and resumes threads. */
#define _GNU_SOURCE
#include "threads.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/pid-inside.h"
#include "request.h"

struct thread threads[MAX_THREADS];
int thread_count;
static int missed_threads;

uint64_t thread_status(pid_t tid, const char *name, int base)
{
	char path[64], line[256];
	uint64_t value = 0;
	snprintf(path, sizeof path, "/proc/%d/task/%d/status", tid, tid);
	FILE *status = fopen(path, "re");
	while (status != NULL && fgets(line, sizeof line, status) != NULL)
		if (strncmp(line, name, strlen(name)) == 0)
			value = strtoull(line + strlen(name), NULL, base);
	if (status != NULL)
		fclose(status);
	return value;
}

struct thread *thread_of(pid_t tid)
{
	char text[16];
	EACH_THREAD(thread)
	if (thread->tid == tid)
		return thread;
	if (thread_status(tid, "TracerPid:", 10) != (uint64_t)getpid())
		return NULL;
	errno = EAGAIN;
	if (thread_count == MAX_THREADS)
		fail("too many threads");
	snprintf(text, sizeof text, "%d", tid);
	threads[thread_count] = (struct thread){ .tid = tid,
		                                 .process = (pid_t)thread_status(tid, "Tgid:", 10),
		                                 .is_init = pid_inside(text) == 1 };
	return &threads[thread_count++];
}

void thread_forget(pid_t tid)
{
	EACH_THREAD(thread)
	if (thread->tid == tid)
		*thread = threads[--thread_count];
}

/* A seize also fails for a thread that has exited, or that was seized when another one created it. */
void threads_seize(pid_t pid)
{
	char path[64];
	struct dirent *entry;
	snprintf(path, sizeof path, "/proc/%d/task", pid);
	DIR *directory = opendir(path);
	while (directory != NULL && (entry = readdir(directory)) != NULL) {
		pid_t tid = atoi(entry->d_name);
		if (tid <= 0)
			continue;
		trace(PTRACE_SEIZE, tid, 0, (void *)TRACE_OPTIONS);
		/* Only a zombie has no memory. */
		missed_threads += thread_of(tid) == NULL && thread_status(tid, "VmSize:", 10) > 0;
	}
	if (directory != NULL)
		closedir(directory);
}

int threads_seize_all(void)
{
	for (int before = -1; thread_count > before;) {
		before = thread_count;
		missed_threads = 0;
		each_process(threads_seize);
	}
	return missed_threads == 0 ? 0 : -1;
}

int thread_has_siblings(const struct thread *thread)
{
	EACH_THREAD(other)
	if (other->process == thread->process && other != thread)
		return 1;
	return 0;
}

/* New code can only be seen before it runs by stopping at each system call. */
int thread_stops_at_calls(const struct thread *thread)
{
	return (request.watched != 0 || thread->followed_until != 0) && !thread->is_init;
}

void thread_interrupt(struct thread *thread)
{
	if (!thread->is_disturbed)
		thread->sleep = sleep_observe(thread->tid);
	thread->is_disturbed = 1;
	trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
}

void thread_resume(struct thread *thread, int signal)
{
	thread->is_parked = 0;
	thread->was_resumed = 1;
	trace(thread_stops_at_calls(thread) ? PTRACE_SYSCALL : PTRACE_CONT, thread->tid, 0, (void *)(long)signal);
}
