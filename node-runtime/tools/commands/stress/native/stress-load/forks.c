/*
 * Forks a tree of processes in each step. Each verifies the memory that it inherited, overwrites its copy and reports
 * through a pipe and its exit status; one leaf of each family executes a program. A unit of work is one process.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "load.h"

enum { CHILDREN = 3, DEPTH = 2, WORDS = 2048, FIRST_STATUS = 10 };

static uint64_t inherited[WORDS];

static unsigned fork_family(uint64_t key, int depth);

static int status_of(uint64_t key)
{
	return FIRST_STATUS + (int)(key % 100);
}

static _Noreturn void be_child(uint64_t parent_key, pid_t parent, int index, int depth, int report)
{
	uint64_t key = mix(parent_key, (uint64_t)index);
	char status[8];
	expect_equal((uint64_t)getppid(), (uint64_t)parent, "the PID of a child's parent");
	pattern_check(inherited, WORDS, parent_key, "the inherited memory of a child");
	fork_family(key, depth - 1);
	must(write_all(report, &key, sizeof key), "write to the parent's pipe");
	if (depth > 1 || index > 0)
		_exit(status_of(key));
	snprintf(status, sizeof status, "%d", status_of(key));
	must(execl("/proc/self/exe", "stress-load", "exit", status, (char *)NULL), "exec");
	_exit(1);
}

static void await_child(pid_t child, uint64_t key)
{
	int status;
	while (waitpid(child, &status, 0) < 0)
		must(errno == EINTR ? 0 : -1, "waitpid");
	if (WIFSIGNALED(status))
		fail("a child was killed by signal %d", WTERMSIG(status));
	expect_equal((uint64_t)WEXITSTATUS(status), (uint64_t)status_of(key), "the exit status of a child");
}

/* Returns the number of descendants. */
static unsigned fork_family(uint64_t key, int depth)
{
	pid_t children[CHILDREN], self = getpid();
	uint64_t sum = 0, report;
	unsigned descendants = 0;
	int ends[2];
	pattern_fill(inherited, WORDS, key);
	if (depth == 0)
		return 0;
	must(pipe(ends), "pipe");
	for (int i = 0; i < CHILDREN; i++)
		if ((children[i] = (pid_t)must(fork(), "fork")) == 0)
			be_child(key, self, i, depth, ends[1]);
	close(ends[1]);
	for (int i = 0; i < CHILDREN; i++) {
		await_child(children[i], mix(key, (uint64_t)i));
		read_exactly(ends[0], &report, sizeof report, "the children's pipe");
		sum += report - mix(key, (uint64_t)i);
	}
	expect_equal(sum, 0, "the error in the sum of the children's reports");
	expect_equal((uint64_t)read_some(ends[0], &report, sizeof report), 0, "the length of further reports");
	close(ends[0]);
	pattern_check(inherited, WORDS, key, "the memory of a parent");
	for (int level = 0; level < depth; level++)
		descendants = CHILDREN * (descendants + 1);
	return descendants;
}

static void start(char **args)
{
	(void)args;
}

static unsigned step(uint64_t number)
{
	return fork_family(mix(number, 0), DEPTH);
}

const struct workload forks_workload = { "forks", 0, start, step, NULL };
