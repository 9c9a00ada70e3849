/*
 * srun: inside a Slurm job, starts the tasks of a step on the job's CPUs. Elsewhere it becomes a job that runs this
 * program again. It is small and static, because a job may start hundreds of steps on a host.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cpus.h"
#include "job-directory.h"
#include "native/clock.h"
#include "options.h"
#include "own-path.h"
#include "report.h"
#include "step.h"

enum { MIN_RETRY_MS = 10, MAX_RETRY_MS = 300, NOTICE_MS = 60000 };

static const char *name_of(const struct options *options)
{
	const char *slash = strrchr(options->command[0], '/');
	if (options->name != NULL)
		return options->name;
	return slash == NULL ? options->command[0] : slash + 1;
}

/* Adds an option of sbatch, unless it has no value. */
static char **add_option(char **args, const char *name, const char *value)
{
	if (value != NULL && asprintf(args++, "--%s=%s", name, value) < 0)
		fail("there is not enough memory");
	return args;
}

static char **add_count(char **args, const char *name, long count)
{
	char text[24];
	snprintf(text, sizeof text, "%ld", count);
	return add_option(args, name, count == 0 ? NULL : text);
}

/* The tools read the job's needs as options of sbatch, and then execute `plumpos run` with our own arguments. */
static _Noreturn void become_job(const struct options *options, int argc, char **argv)
{
	enum { MAX_ADDED = 20 };
	char *plumpos = path_beside_self("plumpos");
	char **args = allocate(argc + MAX_ADDED, sizeof *args), **end = args;
	*end++ = plumpos;
	*end++ = SLURM_ALLOCATION_COMMAND;
	end = add_option(end, "job-name", name_of(options));
	end = add_count(end, "ntasks", options->tasks == 0 ? options->tasks_per_node : options->tasks);
	end = add_count(end, "cpus-per-task", options->cpus_per_task);
	end = add_count(end, "time", options->minutes);
	end = add_option(end, "mem", options->memory);
	end = add_option(end, "mem-per-cpu", options->memory_per_cpu);
	end = add_option(end, "nodelist", options->nodelist);
	end = add_option(end, "exclude", options->exclude);
	end = add_option(end, "exclusive", options->is_exclusive ? "" : NULL);
	if (options->overcommits)
		*end++ = "--overcommit";
	*end++ = path_beside_self("srun");
	memcpy(end, argv + 1, (size_t)argc * sizeof *argv);
	execv(plumpos, args);
	fail("%s: %s", plumpos, strerror(errno));
}

/* Slurm also fails a step that exceeds what its own file asks for. Any other job may just be smaller here. */
static _Noreturn void reject_size(long long wanted, int total)
{
	static const char PROBLEM[] = "More processors requested than permitted";
	const char *job = getenv("SLURM_JOB_ID");
	if (count_in_variable(SLURM_OWN_SIZE_VARIABLE))
		fail("Unable to create step for job %s: %s", job, PROBLEM);
	refuse("Unable to create step for job %s: %s: the step needs %lld CPUs, and the job has %d; lower the -n or -c "
	       "of srun, or add --overcommit to sbatch or srun, so that the tasks share the CPUs",
	       job, PROBLEM, wanted, total);
}

/* Completes the options from the job's variables. Returns the number of CPUs that the step holds. */
static int size_step(struct options *options, int total)
{
	const int tasks[] = { options->tasks, options->tasks_per_node, count_in_variable("SLURM_NTASKS"),
		              count_in_variable("SLURM_NTASKS_PER_NODE"), 1 };
	for (const int *count = tasks; options->tasks == 0; count++)
		options->tasks = *count;
	if (options->cpus_per_task == 0)
		options->cpus_per_task = count_in_variable("SRUN_CPUS_PER_TASK");
	if (options->cpus_per_task == 0)
		options->cpus_per_task = count_in_variable("SLURM_CPUS_PER_TASK");
	long long wanted = (long long)options->tasks * (options->cpus_per_task == 0 ? 1 : options->cpus_per_task);
	if (options->tasks > SLURM_MAX_TASKS)
		refuse("--ntasks=%d is refused: a step has at most %d tasks", options->tasks, SLURM_MAX_TASKS);
	if (wanted > total && !options->overcommits)
		reject_size(wanted, total);
	int is_exact = options->is_exact || options->is_exclusive || options->cpus_per_task > 0;
	return is_exact && wanted < total ? (int)wanted : total;
}

/* Waits for the step's CPUs, and records its start. */
static void admit_step(const struct options *options, struct step_record *step, int total)
{
	const char *job = getenv("SLURM_JOB_ID");
	/* A nested step would wait for the CPUs that the step around it holds. */
	int wanted = options->overlaps || getenv("SLURM_STEP_ID") != NULL ? 0 : step->cpus;
	for (long waited_ms = 0, delay_ms = MIN_RETRY_MS;; delay_ms = earlier(2 * delay_ms, MAX_RETRY_MS)) {
		int gate = gate_enter(), has_cpus = cpus_try_take(wanted, total);
		if (has_cpus)
			job_add_step(step);
		close(gate);
		if (has_cpus)
			return;
		if (options->is_immediate)
			fail("Unable to create step for job %s: Requested nodes are busy", job);
		if (waited_ms < NOTICE_MS && waited_ms + delay_ms >= NOTICE_MS)
			dprintf(2,
			        "srun: Job %s step creation temporarily disabled, retrying (other steps hold its "
			        "CPUs)\n",
			        job);
		pause_ms(delay_ms);
		waited_ms += delay_ms;
	}
}

/* Otherwise a file or socket of srun would become a task's stdin, stdout or stderr. */
static void fill_standard_descriptors(void)
{
	int fd;
	do
		fd = open("/dev/null", O_RDWR);
	while (fd >= 0 && fd <= STDERR_FILENO);
	if (fd >= 0)
		close(fd);
}

int main(int argc, char **argv)
{
	struct options options;
	fill_standard_descriptors();
	options_parse(&options, argc, argv);
	int total = count_in_variable("SLURM_JOB_CPUS_PER_NODE");
	if (total == 0 || getenv("SLURM_JOB_ID") == NULL || getenv(SLURM_BIN_VARIABLE) == NULL)
		become_job(&options, argc, argv);
	struct step_record step = { .cpus = size_step(&options, total), .name = name_of(&options) };
	step.tasks = options.tasks;
	int is_whole_job = job_ensure_directory();
	admit_step(&options, &step, total);
	int status = step_run(&options, &step);
	if (status == 0 && is_whole_job && job_has_refusal())
		fail("the job counts as failed, because one of its Slurm commands was refused");
	return status;
}
