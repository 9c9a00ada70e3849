/* Adapts one process after the other, while all others are stopped. */
#define _GNU_SOURCE
#include "adapt.h"

#include <stdio.h>

#include "events.h"
#include "lower.h"
#include "opens.h"
#include "request.h"
#include "safe-point.h"
#include "scans.h"
#include "state.h"
#include "watch.h"

/* A process runs for a moment between two attempts to find a safe point. */
enum { MAX_ATTEMPTS = 30 };

static struct {
	pid_t pid;
	int memory;
} opened[MAX_PROCESSES];
static int opened_count;

/* The answer for the agent, and whether another attempt could not change it. */
static char refusal[512];
static int is_final;

/* Yama lets only root open the memory of a process that it does not trace. */
static void open_memory(pid_t pid)
{
	if (opened_count == MAX_PROCESSES)
		return;
	opened[opened_count].pid = pid;
	opened[opened_count++].memory = process_memory(pid);
}

static void print_trait(int trait, const char *path)
{
	printf("%s %.400s\n", trait_name(trait), path);
}

/* A process that cannot be read has usually just exited. `adapt` checks again. */
int scan_job(void)
{
	struct process process;
	each_process(open_memory);
	become_user(0);
	for (int i = 0; i < opened_count; i++) {
		if (process_open(&process, opened[i].pid, opened[i].memory) == 0)
			process_traits(&process, print_trait);
		process_close(&process);
	}
	return fflush(stdout) != 0;
}

static void check_trait(int trait, const char *path)
{
	if (is_final || !(request.forbidden & BIT(trait)))
		return;
	snprintf(refusal, sizeof refusal, "forbidden %s %.400s", trait_name(trait), path);
	is_final = 1;
}

static int refuse(const char *reason)
{
	snprintf(refusal, sizeof refusal, "refused %s", reason);
	return -1;
}

/* Such a process has not asked any CPU yet. Patched trampolines would not fit the sizes that ld.so then computes. */
static int is_at_loader_entry(const struct process *process)
{
	const struct mapping *loader = process_loader(process);
	struct user_regs_struct regs;
	Elf64_Ehdr header;
	return loader != NULL && process_read(process, loader->start, &header, sizeof header) == 0 &&
	       trace(PTRACE_GETREGS, process->pid, 0, &regs) == 0 && regs.rip == loader->start + header.e_entry;
}

static int adapt_process(const struct process *process, pid_t id)
{
	struct loader loader;
	const char *reason = NULL;
	process_traits(process, check_trait);
	if (is_final)
		return -1;
	if (is_at_loader_entry(process))
		return 0;
	is_final = loader_find(process, &loader) < 0;
	if (is_final)
		return refuse("its ld.so is not recognised");
	/* The table changes only together with a failure. */
	for (int i = 0; reason == NULL && i < thread_count; i++)
		if (threads[i].process == id)
			reason = reach_safe_point(process, &loader, threads[i].tid);
	if (reason == NULL && request.lowers)
		reason = lower_libc(process);
	if (reason != NULL)
		return refuse(reason);
	if (loader_adapt(process, &loader) < 0)
		fail("patching ld.so");
	return 0;
}

static int try_process(pid_t id, pid_t tid)
{
	struct process process;
	is_final = process_open(&process, tid, process_memory(tid)) < 0 && thread_status(tid, "VmSize:", 10) > 0;
	int result = process.count == 0 || is_final ? refuse("a process does not let its user read its memory")
	                                            : adapt_process(&process, id);
	process_close(&process);
	EACH_THREAD_OF (thread, id)
		thread->is_adapted = result == 0;
	return result;
}

static const struct thread *next_unadapted(void)
{
	EACH_THREAD (thread)
		if (!thread->is_adapted && !thread->is_init)
			return thread;
	return NULL;
}

static int adapt_all(void)
{
	int failures = 0;
	for (const struct thread *thread; (thread = next_unadapted()) != NULL;) {
		pid_t id = thread->process;
		if (try_process(id, thread->tid) == 0)
			continue;
		if (is_final || ++failures >= MAX_ATTEMPTS)
			return -1;
		events_run_briefly(id);
		events_park(0);
	}
	return 0;
}

/* The job runs between the attempts, so it is guarded as before. */
int adapt_job(void)
{
	state_open();
	opens_start();
	events_keep_all = 1;
	int is_complete = threads_seize_all() == 0;
	watch_begin(0);
	events_park(0);
	watch_check_all();
	int result = is_complete ? adapt_all() : refuse("another program traces it");
	events_park(0);
	if (state_urgency() == FATAL)
		fail("a thread has met an instruction that it cannot survive");
	watch_end();
	return puts(result == 0 ? "adapted" : refusal) < 0;
}
