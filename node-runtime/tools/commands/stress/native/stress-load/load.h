/* What the workloads of `plumpos stress` share. */
#ifndef STRESS_LOAD_H
#define STRESS_LOAD_H

#include <stddef.h>
#include <stdint.h>

struct workload {
	const char *name;
	int min_args;
	void (*start)(char **args);
	/* Does and verifies a little work, and returns its amount. It may set `proof`, which ends the round. */
	unsigned (*step)(uint64_t number);
	/* Verifies what the last step has left. May be NULL. */
	void (*finish)(void);
};

extern const struct workload keys_workload, memory_workload, forks_workload, calls_workload, files_workload;

extern uint64_t seed;
/* Text with which `plumpos stress` can verify the round independently. */
extern char proof[1100];

/* Reports a wrong result and exits. */
_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Returns the result of a system call, or fails with errno if it is negative. */
long must(long result, const char *what);

void expect_equal(uint64_t found, uint64_t expected, const char *what);

/* A pseudo-random number that depends on the seed and both arguments. */
uint64_t mix(uint64_t a, uint64_t b);

/* Fills memory with the pattern of a key, and verifies that it has this pattern. */
void pattern_fill(uint64_t *words, size_t count, uint64_t key);
void pattern_check(const uint64_t *words, size_t count, uint64_t key, const char *what);

/* Reads exactly `length` bytes. */
void read_exactly(int fd, void *bytes, size_t length, const char *what);

/* Creates a directory that is removed with its files when the program exits. Returns the path. */
const char *make_directory(const char *path);

#endif
