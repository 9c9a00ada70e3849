/* The stand-in's stdin is its socket to pid 1. */
#define _GNU_SOURCE
#include "successors.h"

#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"
#include "next.h"

extern char **environ;

/* What a program can change in its parent, as with `renice -u`, and the next one would inherit. */
struct inheritance {
	struct rlimit limits[RLIM_NLIMITS];
	cpu_set_t cpus;
	long nice, policy, io_priority;
	char oom_score[8];
};

enum { IO_PRIORITY_OF_PROCESS = 1 };

static struct spec first;
static struct inheritance at_start;

static void read_inheritance(struct inheritance *inheritance)
{
	memset(inheritance, 0, sizeof *inheritance);
	for (int i = 0; i < RLIM_NLIMITS; i++)
		getrlimit(i, &inheritance->limits[i]);
	sched_getaffinity(0, sizeof inheritance->cpus, &inheritance->cpus);
	inheritance->nice = getpriority(PRIO_PROCESS, 0);
	inheritance->policy = syscall(SYS_sched_getscheduler, 0);
	inheritance->io_priority = syscall(SYS_ioprio_get, IO_PRIORITY_OF_PROCESS, 0);
	read_text("/proc/self/oom_score_adj", inheritance->oom_score, sizeof inheritance->oom_score);
}

int successors_open(void)
{
	static char text[2 * PATH_MAX];
	ssize_t length = recv(STDIN_FILENO, text, sizeof text, MSG_DONTWAIT);
	if (length > 0)
		read_inheritance(&at_start);
	/* This releases the first program. */
	syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0);
	return length > 0 && spec_parse(&first, text, (size_t)length) == NULL;
}

static int tell_init(struct parent_message message)
{
	return send(STDIN_FILENO, &message, sizeof message, MSG_NOSIGNAL) == sizeof message;
}

/* The program is reaped last, so that its status is not lost if this process is killed. */
static int report_success(pid_t program)
{
	siginfo_t info = { 0 };
	/* The kernel's struct rusage, whose times have the size of a long in 32-bit programs too. */
	struct {
		long user_s, user_us, system_s, system_us, resident_kb, others[13];
	} usage = { 0 };
	syscall(SYS_waitid, P_PID, program, &info, WEXITED | WNOWAIT, &usage);
	uint64_t cpu_us =
		1000000 * (uint64_t)(usage.user_s + usage.system_s) + (uint64_t)(usage.user_us + usage.system_us);
	return info.si_code == CLD_EXITED && info.si_status == 0 &&
	       tell_init((struct parent_message){ 0, usage.resident_kb, cpu_us }) &&
	       waitpid(program, NULL, 0) == program;
}

/* The job's own variables take the new values. Those that only home reads are not among them. */
static void replace_variables(const struct string_list *variables)
{
	for (size_t i = 0; i < variables->count; i++) {
		const char *value = cut_at(variables->at[i], '=');
		if (value != NULL && getenv(variables->at[i]) != NULL)
			setenv(variables->at[i], value, 1);
	}
}

/* Returns -1 if there is no next program. */
static pid_t start_next(void)
{
	static char text[STREAM_MAX_PAYLOAD];
	struct spec spec;
	ssize_t length = read_some(STDIN_FILENO, text, sizeof text);
	if (length <= 0 || spec_parse(&spec, text, (size_t)length) != NULL || spec.args.count == 0)
		return -1;
	replace_variables(&spec.env);
	free((void *)spec.env.at);
	spec.env.at = environ;
	spec.ignored = first.ignored;
	spec.cwd = first.cwd;
	pid_t program = program_start_next(&spec);
	free((void *)spec.args.at);
	tell_init((struct parent_message){ .pid = program });
	return program;
}

pid_t successors_start(pid_t program)
{
	struct inheritance now;
	read_inheritance(&now);
	int is_unchanged = memcmp((const char *)&now, (const char *)&at_start, sizeof now) == 0;
	return is_unchanged && report_success(program) ? start_next() : -1;
}
