/*
 * calibrate CPU[,CPU…]…: measures the speed of CPU cores. Each argument lists the logical CPUs of one hardware core,
 * and all cores are measured concurrently. The output has one line per core: the rounds per millisecond of the integer
 * and of the floating-point kernel on the core's first CPU alone, followed for an SMT core by the mean rates with all
 * siblings busy. The program ends within 2 s, or within 15 s on a very busy machine.
 *
 * It measures the thread's CPU time rather than wall time, so other processes do not lower the result. Time that the
 * whole machine loses without its kernel knowing does count, as it does for every job. An example is the lab's --speed,
 * which stops QEMU for part of every 20 ms; a slice spans many such periods, so it cannot fall between two stops. The
 * best of several slices is used, because interrupts, a cold cache, a low clock or a busy host only slow a slice down.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "native/clock.h"
#include "kernels.h"

enum {
	MAX_CORES = 8,
	MAX_THREADS = 64,
	SLICE_MS = 180,
	/* A slice that was cut shorter than this is discarded. */
	MIN_SLICE_MS = 20,
	ALONE_SLICES = 3,
	SHARED_SLICES = 2,
	/* Rounds between two clock reads. They double until they take POLL_INTERVAL_MS, because the cost of a read
	 * differs between CPUs and must stay negligible. */
	CHUNK_FIRST = 1000,
	POLL_INTERVAL_MS = 1,
	/* The wall time limit on a busy machine. It applies per slice, so that the last slices get time too. */
	SLICE_WALL_MS = 1500,
	/* Real work has priority. */
	NICE = 10,
};

struct thread {
	pthread_t id;
	int core, cpu;
	/* The first thread of a core runs both alone and with its siblings. */
	int first;
	int failed;
	double alone[KERNELS], shared[KERNELS];
};

static struct thread threads[MAX_THREADS];
static int thread_count, core_count, siblings[MAX_CORES];
static pthread_barrier_t barrier;
/* Set when one thread finishes its slice. The others then stop, because they would no longer share the core. */
static int over;

static double thread_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

/* Returns rounds per millisecond, or 0 if the thread got too little CPU time. */
static double slice(enum kernel kernel, struct state *state)
{
	double start = thread_ms(), now = start, rounds = 0;
	long long deadline = monotonic_ms() + SLICE_WALL_MS;
	int chunk = CHUNK_FIRST;
	while (now - start < SLICE_MS && !__atomic_load_n(&over, __ATOMIC_RELAXED) && monotonic_ms() < deadline) {
		double before = now;
		run_rounds(kernel, state, chunk);
		rounds += chunk;
		now = thread_ms();
		if (now - before < POLL_INTERVAL_MS)
			chunk *= 2;
	}
	__atomic_store_n(&over, 1, __ATOMIC_RELAXED);
	return now - start < MIN_SLICE_MS ? 0 : rounds / (now - start);
}

/* Records the best rate of each kernel. All threads must call this, but only those that take part run the kernels. */
static void best_of(int slices, int takes_part, struct state *state, double best[KERNELS])
{
	for (int i = 0; i < slices * KERNELS; i++) {
		if (pthread_barrier_wait(&barrier) == PTHREAD_BARRIER_SERIAL_THREAD)
			over = 0;
		pthread_barrier_wait(&barrier);
		double rate = takes_part ? slice(i % KERNELS, state) : 0;
		if (rate > best[i % KERNELS])
			best[i % KERNELS] = rate;
	}
}

static void *measure(void *argument)
{
	struct thread *thread = argument;
	struct state state;
	cpu_set_t only;
	CPU_ZERO(&only);
	CPU_SET(thread->cpu, &only);
	if (sched_setaffinity(0, sizeof only, &only) < 0)
		thread->failed = errno;
	state_init(&state);
	best_of(ALONE_SLICES, thread->first, &state, thread->alone);
	if (thread_count > core_count)
		best_of(SHARED_SLICES, siblings[thread->core] > 1, &state, thread->shared);
	return NULL;
}

/* Adds one thread for each CPU in a list such as `0,4`. Returns 0 if the list is invalid. */
static int add_core(char *list)
{
	int core = core_count++;
	for (char *rest = list;; rest++) {
		char *begin = rest;
		long cpu = strtol(begin, &rest, 10);
		if (rest == begin || cpu < 0 || cpu >= CPU_SETSIZE || thread_count == MAX_THREADS)
			return 0;
		threads[thread_count++] = (struct thread){ .core = core, .cpu = (int)cpu, .first = begin == list };
		siblings[core]++;
		if (*rest != ',')
			return *rest == 0;
	}
}

static int run_all(void)
{
	pthread_barrier_init(&barrier, NULL, (unsigned)thread_count);
	for (int i = 0; i < thread_count; i++) {
		int error = pthread_create(&threads[i].id, NULL, measure, &threads[i]);
		if (error != 0)
			return error;
	}
	for (int i = 0; i < thread_count; i++)
		pthread_join(threads[i].id, NULL);
	return 0;
}

/* Returns the mean rate of the siblings that completed a shared slice, or 0 if none did. */
static double mean_shared(int core, enum kernel kernel)
{
	double sum = 0;
	int count = 0;
	for (int i = 0; i < thread_count; i++)
		if (threads[i].core == core && threads[i].shared[kernel] > 0) {
			sum += threads[i].shared[kernel];
			count++;
		}
	return count == 0 ? 0 : sum / count;
}

static void print_core(int core)
{
	const struct thread *first = threads;
	while (first->core != core)
		first++;
	printf("%.0f %.0f", first->alone[KERNEL_INTEGER], first->alone[KERNEL_FLOAT]);
	if (siblings[core] > 1)
		printf(" %.0f %.0f", mean_shared(core, KERNEL_INTEGER), mean_shared(core, KERNEL_FLOAT));
	putchar('\n');
}

int main(int argc, char **argv)
{
	for (int i = 1; i < argc; i++)
		if (core_count == MAX_CORES || !add_core(argv[i])) {
			fprintf(stderr, "calibrate: '%s' is not a valid CPU list, or there are too many\n", argv[i]);
			return 2;
		}
	if (core_count == 0) {
		fputs("usage: calibrate CPU[,CPU...]...\n", stderr);
		return 2;
	}
	setpriority(PRIO_PROCESS, 0, NICE);
	int error = run_all();
	for (int i = 0; error == 0 && i < thread_count; i++)
		error = threads[i].failed;
	if (error != 0) {
		fprintf(stderr, "calibrate: %s\n", strerror(error));
		return 1;
	}
	for (int core = 0; core < core_count; core++)
		print_core(core);
	return 0;
}
