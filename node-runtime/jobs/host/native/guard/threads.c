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
static pid_t incomplete, seizing;
volatile pid_t *threads_seizing = &seizing;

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

struct thread *thread_after(struct thread *thread, pid_t process)
{
	for (thread = thread == NULL ? threads : thread + 1; thread < threads + thread_count; thread++)
		if (process == 0 || thread->process == process)
			return thread;
	return NULL;
}

/* A new thread can report its first stop before its creator reports the clone, so it inherits here. */
struct thread *thread_of(pid_t tid)
{
	char text[16];
	EACH_THREAD (thread)
		if (thread->tid == tid)
			return thread;
	if (thread_status(tid, "TracerPid:", 10) != (uint64_t)getpid())
		return NULL;
	errno = EAGAIN;
	if (thread_count == MAX_THREADS)
		fail("too many threads");
	pid_t process = (pid_t)thread_status(tid, "Tgid:", 10);
	snprintf(text, sizeof text, "%d", process);
	const struct thread *origin =
		thread_after(NULL, process != tid ? process : (pid_t)thread_status(tid, "PPid:", 10));
	threads[thread_count] =
		(struct thread){ .tid = tid,
		                 .process = process,
		                 .is_init = process == tid && pid_inside(text) == 1,
		                 .uses_ptrace = origin != NULL && origin->uses_ptrace,
		                 .followed_until = origin != NULL && process != tid ? origin->followed_until : 0 };
	return &threads[thread_count++];
}

void thread_forget(pid_t tid)
{
	EACH_THREAD (thread)
		if (thread->tid == tid)
			*thread = threads[--thread_count];
}

int thread_seize(pid_t tid, pid_t process)
{
	*threads_seizing = process;
	int is_new = trace(PTRACE_SEIZE, tid, 0, (void *)TRACE_OPTIONS) == 0;
	*threads_seizing = 0;
	return is_new;
}

/* A seize also fails for a thread that has exited, or that was seized when another one created it. */
static void seize(pid_t pid)
{
	char path[64];
	struct dirent *entry;
	snprintf(path, sizeof path, "/proc/%d/task", pid);
	DIR *directory = opendir(path);
	while (directory != NULL && (entry = readdir(directory)) != NULL) {
		pid_t tid = atoi(entry->d_name);
		if (tid <= 0)
			continue;
		thread_seize(tid, pid);
		/* Only a zombie has no memory. */
		missed_threads += thread_of(tid) == NULL && thread_status(tid, "VmSize:", 10) > 0;
	}
	if (directory != NULL)
		closedir(directory);
}

void threads_keep(pid_t pid)
{
	for (int before = -1; thread_count > before;) {
		before = thread_count;
		missed_threads = 0;
		seize(pid);
	}
	EACH_THREAD_OF (thread, pid)
		thread->is_dismissed = 0;
	incomplete = missed_threads > 0 ? pid : incomplete;
}

void threads_complete(void)
{
	pid_t pid = incomplete;
	incomplete = 0;
	if (pid != 0 && thread_after(NULL, pid) != NULL)
		threads_keep(pid);
}

int threads_seize_all(void)
{
	int first = thread_count;
	for (int before = -1; thread_count > before;) {
		before = thread_count;
		missed_threads = 0;
		each_process(seize);
	}
	for (int i = first; i < thread_count; i++)
		threads[i].is_dismissed = 1;
	return missed_threads == 0 ? 0 : -1;
}

int thread_has_siblings(const struct thread *thread)
{
	return thread_after(thread_after(NULL, thread->process), thread->process) != NULL;
}

int thread_is_loading(const struct thread *thread)
{
	return thread->has_new_program || thread->is_mapping || thread->math_loads > 0;
}

int thread_stops_at_calls(const struct thread *thread)
{
	return thread->followed_until != 0 || thread->uses_ptrace || thread->is_mapping || thread->math_loads > 0;
}

void thread_interrupt(struct thread *thread)
{
	thread_observe(thread);
	thread->is_disturbed = 1;
	trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
}

void thread_observe(struct thread *thread)
{
	struct sleep now = thread->is_disturbed || sleep_is_exact(&thread->sleep) ? (struct sleep){ 0 }
	                                                                          : sleep_observe(thread->tid);
	if (now.since_ns != 0)
		thread->sleep = now;
}

void thread_resume(struct thread *thread, int signal)
{
	thread->is_parked = 0;
	trace(thread_stops_at_calls(thread) ? PTRACE_SYSCALL : PTRACE_CONT, thread->tid, 0, (void *)(long)signal);
}
