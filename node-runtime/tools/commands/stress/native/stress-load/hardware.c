/*
 * The self-test of a PC's RAM and CPUs. One process for each CPU tests its share of the RAM, and computes a known sum
 * after each chunk.
 *
 * The chunks are marked with MADV_FREE. They then count as available, and the kernel takes them back as soon as another
 * program needs memory. A page that it has taken reads as zeros, which no pattern does.
 */
#define _GNU_SOURCE
#include "hardware.h"

#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "load.h"
#include "native/clock.h"

enum { CHUNK_MB = 1, CHUNK_WORDS = (CHUNK_MB << 20) / 8, PAGE_WORDS = 512, TABLE_WORDS = 4096, TESTED_PERCENT = 85 };
static const uint64_t STEP = 0x9e3779b97f4a7c15ULL, KNOWN_SUM = 0xbaa450bfb61182b7ULL;

/* A process's input and results. */
struct worker {
	uint64_t table[TABLE_WORDS];
	unsigned long long sums, wrong_sums, tested_chunks, wrong_words;
	pid_t pid;
	int cpu;
};

/* It uses the integer and the floating-point units. IEEE 754 makes its result the same on every CPU. */
static uint64_t sum_of(const volatile uint64_t *table)
{
	uint64_t sum = 0;
	double real = 1;

	for (uint64_t i = 0; i < 8ULL * TABLE_WORDS; i++) {
		uint64_t word = table[(i * 5 + (sum & 64)) % TABLE_WORDS];
		real = real / 3 + (double)(word >> 40) / (double)(i + 1);
		sum = (sum ^ word) * STEP + word / (i + 3) + (uint64_t)(real * 1048576);
		sum ^= sum >> 29;
	}
	return sum;
}

/* Each pass inverts the last one's bits. A pattern depends on its address, so mixed-up address lines show too. */
static uint64_t pattern_at(const volatile uint64_t *word, unsigned pass)
{
	uint64_t value = ((uintptr_t)word + pass / 2) * STEP;

	return pass % 2 == 0 ? value : ~value;
}

static void fill_chunk(uint64_t *chunk, unsigned pass)
{
	for (size_t i = 0; i < CHUNK_WORDS; i++)
		chunk[i] = pattern_at(&chunk[i], pass);
	must(madvise(chunk, CHUNK_WORDS * sizeof *chunk, MADV_FREE), "madvise");
}

/* Returns whether the chunk was still whole. The kernel can take a page at any moment, so the test for that comes last.
 */
static int check_chunk(const volatile uint64_t *chunk, unsigned pass, struct worker *worker)
{
	int is_whole = 1;

	for (const volatile uint64_t *page = chunk; page < chunk + CHUNK_WORDS; page += PAGE_WORDS) {
		unsigned wrong = 0;
		for (size_t i = 0; i < PAGE_WORDS; i++)
			wrong += page[i] != pattern_at(&page[i], pass);
		int is_taken = wrong > 0 && page[0] == 0 && page[PAGE_WORDS / 2] == 0 && page[PAGE_WORDS - 1] == 0;
		worker->wrong_words += is_taken ? 0 : wrong;
		is_whole &= !is_taken;
	}
	return is_whole;
}

static void check_sum(struct worker *worker)
{
	worker->sums++;
	worker->wrong_sums += sum_of(worker->table) != KNOWN_SUM;
}

/* Filling takes longer than checking, so it may use two thirds of the time that is left. */
static void run_pass(struct worker *worker, uint64_t *memory, size_t chunks, unsigned pass, long long end)
{
	long long fill_end = end - time_until(end) / 3;
	size_t filled = 0, whole = 0;

	for (; filled < chunks && time_until(fill_end) > 0; filled++) {
		fill_chunk(memory + filled * CHUNK_WORDS, pass);
		check_sum(worker);
	}
	for (size_t i = 0; i < filled; i++)
		whole += (size_t)check_chunk(memory + i * CHUNK_WORDS, pass, worker);
	if (whole > worker->tested_chunks)
		worker->tested_chunks = whole;
}

static _Noreturn void work(struct worker *worker, size_t chunks, long long end)
{
	cpu_set_t own;
	int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	CPU_ZERO(&own);
	CPU_SET(worker->cpu, &own);
	sched_setaffinity(0, sizeof own, &own);
	uint64_t *memory = mmap(NULL, chunks * CHUNK_WORDS * sizeof *memory, PROT_READ | PROT_WRITE, flags, -1, 0);
	for (size_t i = 0; i < TABLE_WORDS; i++)
		worker->table[i] = (i + 1) * STEP;
	for (unsigned pass = 0; time_until(end) > 0; pass++) {
		run_pass(worker, memory, memory == MAP_FAILED ? 0 : chunks, pass, end);
		check_sum(worker);
	}
	_exit(0);
}

static unsigned long long available_mb(void)
{
	static const char KEY[] = "MemAvailable:";
	char line[128];
	unsigned long long kb = 0;
	FILE *file = fopen("/proc/meminfo", "re");

	while (file != NULL && fgets(line, sizeof line, file) != NULL)
		if (strncmp(line, KEY, strlen(KEY)) == 0)
			kb = strtoull(line + strlen(KEY), NULL, 10);
	if (file != NULL)
		fclose(file);
	return kb / 1024;
}

/* If the memory runs out nevertheless, the kernel must kill this test and no other job. */
static void offer_to_oom_killer(void)
{
	FILE *file = fopen("/proc/self/oom_score_adj", "we");

	if (file == NULL)
		return;
	fputs("1000", file);
	fclose(file);
}

int hardware_test(long long seconds)
{
	cpu_set_t cpus;
	unsigned long long available = available_mb(), tested = 0, wrong = 0;
	long long end = monotonic_ms() + 1000 * seconds;

	offer_to_oom_killer();
	must(sched_getaffinity(0, sizeof cpus, &cpus), "sched_getaffinity");
	size_t count = (size_t)CPU_COUNT(&cpus);
	struct worker *workers =
		mmap(NULL, count * sizeof *workers, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	must(workers == MAP_FAILED ? -1 : 0, "mmap");
	for (int cpu = 0, i = 0; cpu < CPU_SETSIZE; cpu++) {
		if (!CPU_ISSET(cpu, &cpus))
			continue;
		workers[i].cpu = cpu;
		pid_t pid = (pid_t)must(fork(), "fork");
		if (pid == 0)
			work(&workers[i], available * TESTED_PERCENT / 100 / CHUNK_MB / count, end);
		workers[i++].pid = pid;
	}
	for (struct worker *each = workers; each < workers + count; each++) {
		int status;
		must(waitpid(each->pid, &status, 0), "waitpid");
		int is_crash = WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL && WTERMSIG(status) != SIGTERM;
		if (status != 0 && !is_crash)
			fail("the test on CPU %d was ended", each->cpu);
		printf("cpu %d %llu %llu\n", each->cpu, each->sums, each->wrong_sums + (unsigned)is_crash);
		tested += each->tested_chunks * CHUNK_MB;
		wrong += each->wrong_words;
	}
	printf("ram %llu %llu %llu\n", tested, available, wrong);
	return fflush(stdout) != 0;
}
