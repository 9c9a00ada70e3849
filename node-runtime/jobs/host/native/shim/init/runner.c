/* The process that creates a new sandbox for each job of a lane. */
#define _GNU_SOURCE
#include "runner.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../directory-locks.h"
#include "../failure.h"
#include "borrow.h"
#include "launch.h"
#include "native/io.h"
#include "native/lock-filter.h"
#include "sandbox.h"

/* Moving a process into a cgroup would wait for an RCU grace period, so pid 1 is created inside it. */
static pid_t fork_sandbox(const struct spec *spec)
{
	struct clone_args args = { .flags = CLONE_NEWNS | CLONE_NEWUTS, .exit_signal = SIGCHLD };
	if (!spec->shares_pids)
		args.flags |= CLONE_NEWPID;
	if (!spec->shares_ipc)
		args.flags |= CLONE_NEWIPC;
	if (spec->cgroup != NULL) {
		int cgroup = open(spec->cgroup, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (cgroup < 0)
			fail("cgroup");
		args.flags |= CLONE_INTO_CGROUP;
		args.cgroup = (uint64_t)cgroup;
	}
	return (pid_t)syscall(SYS_clone3, &args, sizeof args);
}

/* Pid 1 closes the pipe without a word when it executes its copy in the job. Returns whether it has done that. */
static int forward_failure(int report)
{
	char line[1024];
	size_t length = 0;
	for (ssize_t n; (n = read_some(report, line + length, sizeof line - length)) > 0;)
		length += (size_t)n;
	write_all(STDOUT_FILENO, line, length);
	return length == 0;
}

/* All later jobs of the lane inherit the filter. */
static int install_lock_filter(void)
{
	static int is_installed;
	if (is_installed)
		return 0;
	int supervisor = directory_locks_start();
	is_installed = supervisor >= 0 && lock_filter_install(supervisor) == 0;
	return is_installed ? close(supervisor) : -1;
}

/* Returns whether the runner can go on. */
static int run_job(struct spec *spec)
{
	int ends[2];
	errno = EINVAL;
	if (spec->root == NULL)
		fail("specification");
	if (spec->has_lock_filter && install_lock_filter() < 0)
		fail("locks of directories");
	if (borrow_descriptors(spec) < 0)
		fail("descriptors of the caller");
	pid_t first = pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork_sandbox(spec);
	if (first < 0)
		fail("pid 1");
	if (first == 0) {
		report_to = ends[1];
		signal(SIGCHLD, SIG_DFL);
		prctl(PR_SET_CHILD_SUBREAPER, spec->shares_pids);
		sandbox_enter(spec);
		launch_when_asked(spec);
	}
	close(ends[1]);
	return forward_failure(ends[0]) && dprintf(STDOUT_FILENO, "started %d\n", first) > 0;
}

int runner_serve(void)
{
	static struct spec spec;
	report_to = STDOUT_FILENO;
	signal(SIGCHLD, SIG_IGN);
	/* The next agent must not find an empty cgroup in which a job is still going to start. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	reset_oom_score_adj();
	for (int goes_on = 1; goes_on;) {
		syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0);
		spec_parse(&spec, NULL, 0);
		char *text = read_message(&spec);
		goes_on = text != NULL && run_job(&spec);
		free((void *)spec.mounts.at);
		free(text);
	}
	return 0;
}
