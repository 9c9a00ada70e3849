/* Reads /proc/TID/sched, where `se.exec_start` of a sleeping thread is the time at which it last ran. */
#define _GNU_SOURCE
#include "sleep-time.h"

#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>

#include "../raw-call.h"
#include "native/process-stat.h"

/* In the place of a CPU, MONOTONIC says that the time is that of CLOCK_MONOTONIC. */
enum { MAX_CPUS = 1024, MONOTONIC = -1 };

/* Reads a line `NAME : VALUE`. A time has six decimals of a millisecond, and so becomes nanoseconds. */
static int64_t value_in(const char *text, const char *name)
{
	const char *at = strstr(text, name);
	int64_t value = 0;
	for (at = at == NULL ? "" : at + strlen(name); *at != 0 && *at != '\n'; at++)
		if (*at >= '0' && *at <= '9')
			value = value * 10 + (*at - '0');
	return value;
}

struct sleep sleep_begin(void)
{
	struct timespec now;
	call(SYS_clock_gettime, CLOCK_MONOTONIC, (long)&now, 0, 0);
	return (struct sleep){ .since_ns = now.tv_sec * 1000000000LL + now.tv_nsec, .cpu = MONOTONIC };
}

int sleep_is_exact(const struct sleep *sleep)
{
	return sleep->cpu == MONOTONIC;
}

struct sleep sleep_observe(pid_t tid)
{
	const char *text = tracee_file(tid, "stat");
	if (*stat_text(text, STAT_STATE) != 'S')
		return (struct sleep){ 0 };
	int cpu = (int)stat_number(text, STAT_CPU);
	text = tracee_file(tid, "sched");
	return (struct sleep){ value_in(text, "\nse.exec_start"), value_in(text, "\nnr_voluntary_switches"), cpu };
}

/* Each CPU has a clock of its own, which can leave out the time of interrupts. Returns 0 on failure. */
static int64_t scheduler_clock_of(int cpu)
{
	uint64_t allowed[MAX_CPUS / 64] = { 0 }, only[MAX_CPUS / 64] = { 0 };
	if (cpu >= MAX_CPUS || call(SYS_sched_getaffinity, 0, sizeof allowed, (long)allowed, 0) < 0)
		return 0;
	only[cpu / 64] = 1ULL << cpu % 64;
	if (call(SYS_sched_setaffinity, 0, sizeof only, (long)only, 0) < 0)
		return 0;
	int64_t now = value_in(tracee_file(0, "sched"), "\nse.exec_start");
	call(SYS_sched_setaffinity, 0, sizeof allowed, (long)allowed, 0);
	return now;
}

/* The stop is one voluntary switch. With more than one, the thread has woken and begun another sleep. */
int64_t sleep_elapsed_ns(pid_t tid, const struct sleep *before)
{
	if (sleep_is_exact(before))
		return sleep_begin().since_ns - before->since_ns;
	if (before->since_ns == 0 || value_in(tracee_file(tid, "sched"), "\nnr_voluntary_switches") > before->switches + 1)
		return 0;
	int64_t now = scheduler_clock_of(before->cpu);
	return now > before->since_ns ? now - before->since_ns : 0;
}
