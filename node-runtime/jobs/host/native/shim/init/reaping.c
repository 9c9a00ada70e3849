/* Follows the exits and stops of pid 1's children. */
#define _GNU_SOURCE
#include "reaping.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "native/clock.h"

static int has_ended_parent;

void program_end_parent(const struct program *program)
{
	has_ended_parent = 1;
	if (program->parent != 0)
		kill(program->parent, SIGKILL);
}

static void note_size(struct program *program, long resident_kb)
{
	if (resident_kb > program->resident_kb)
		program->resident_kb = resident_kb;
}

void program_note_status(struct program *program, int status, long resident_kb)
{
	note_size(program, resident_kb);
	program->stopped = WIFSTOPPED(status) ? WSTOPSIG(status) : 0;
	program->changed = monotonic_ms();
	program->exited = WIFEXITED(status) || WIFSIGNALED(status);
	program->wait_status = status;
}

void program_collect(struct program *program)
{
	struct rusage usage;
	int status;
	pid_t pid;
	while ((pid = wait4(-1, &status, WNOHANG | WUNTRACED | WCONTINUED, &usage)) > 0) {
		/* The parent's figure includes the earlier programs. */
		if (pid != program->parent)
			note_size(program, usage.ru_maxrss);
		if (pid == program->parent && WIFSIGNALED(status) && !has_ended_parent)
			program->for_parent |= 1ULL << (SIGKILL - 1);
		if (pid == program->parent)
			program->is_parent_stopped = WIFSTOPPED(status);
		if (pid == program->parent && (WIFEXITED(status) || WIFSIGNALED(status)))
			program->parent = 0;
		if (pid == program->pid && !program->exited)
			program_note_status(program, status, 0);
	}
	program->alone = pid < 0 || program->is_idle;
}
