/*
 * stress-load WORKLOAD SEED [ARGUMENT…]: one job of `plumpos stress`. It works until its stdin is closed, and verifies
 * everything that it computes, stores or copies. A wrong result is one line on stderr and exit status 1.
 *
 * The output is `start PID`, a line `ROUND UNITS MILLISECONDS [PROOF…]` for each round, and `end ROUNDS`. Units and
 * milliseconds count from the start. The program removes its own files, so none is left if its reader is killed.
 */
#define _GNU_SOURCE
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "hardware.h"
#include "native/clock.h"
#include "native/records.h"
#include "load.h"

enum { ROUND_MS = 250 };

static const struct workload *const workloads[] = { &keys_workload, &memory_workload, &forks_workload, &calls_workload, &files_workload };

static int is_stdin_closed(void)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	return poll(&input, 1, 0) > 0;
}

static void run(const struct workload *workload, char **args)
{
	unsigned long long rounds = 0, steps = 0, units = 0;
	workload->start(args);
	printf("start %d\n", getpid());
	/* A child that fails would print what is left in the buffer. */
	must(fflush(stdout), "write to stdout");
	long long began = monotonic_ms();
	do {
		long long round_began = monotonic_ms();
		proof[0] = 0;
		do
			units += workload->step(++steps);
		while (proof[0] == 0 && monotonic_ms() - round_began < ROUND_MS);
		printf("%llu %llu %lld%s\n", ++rounds, units, monotonic_ms() - began, proof);
		must(fflush(stdout), "write to stdout");
	} while (!is_stdin_closed());
	if (workload->finish != NULL)
		workload->finish();
	printf("end %llu\n", rounds);
	must(fflush(stdout), "write to stdout");
}

int main(int argc, char **argv)
{
	long long number = argc < 3 ? -1 : read_number(argv[2], UINT32_MAX);
	/* The forks workload executes this program again. */
	if (number >= 0 && strcmp(argv[1], "exit") == 0)
		return (int)number;
	if (number >= 0 && strcmp(argv[1], "hardware") == 0)
		return hardware_test(number);
	signal(SIGPIPE, SIG_IGN);
	seed = (uint64_t)number;
	for (size_t i = 0; number >= 0 && i < sizeof workloads / sizeof *workloads; i++)
		if (strcmp(argv[1], workloads[i]->name) == 0 && argc - 3 >= workloads[i]->min_args) {
			run(workloads[i], argv + 3);
			return 0;
		}
	fprintf(stderr, "usage: stress-load keys|memory|forks|calls|files SEED [ARGUMENT…] | hardware SECONDS\n");
	return 2;
}
