/* The environment of a step's tasks. */
#define _GNU_SOURCE
#include "variables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "native/records.h"
#include "report.h"

void set_number(const char *name, long value)
{
	char text[24];
	snprintf(text, sizeof text, "%ld", value);
	setenv(name, text, 1);
}

/* Whether a list with commas has this item. */
static int is_listed(const char *list, const char *item, size_t length)
{
	for (const char *at = list; at != NULL; at = strchr(at, ',')) {
		at += *at == ',';
		if (strncmp(at, item, length) == 0 && (at[length] == ',' || at[length] == 0))
			return 1;
	}
	return 0;
}

static void export_variables(const char *list)
{
	char **kept = environ;
	int keeps_all = is_listed(list, "ALL", 3) || is_listed(list, "all", 3);
	for (char **entry = environ; *entry != NULL; entry++)
		if (keeps_all || strncmp(*entry, "SLURM", 5) == 0 || strncmp(*entry, "PLUMPOS_", 8) == 0 ||
		    is_listed(list, *entry, strcspn(*entry, "=")))
			*kept++ = *entry;
	*kept = NULL;
	char *copy = memcpy(allocate(1, strlen(list) + 1), list, strlen(list) + 1);
	for (char *item = copy, *next; item != NULL; item = next) {
		next = cut_at(item, ',');
		const char *value = cut_at(item, '=');
		if (value != NULL)
			setenv(item, value, 1);
	}
	free(copy);
}

static void set_task_ids(int tasks)
{
	char *list = allocate(tasks, sizeof "999999,"), *end = list;
	for (int rank = 0; rank < tasks; rank++)
		end += snprintf(end, sizeof "999999,", rank == 0 ? "%d" : ",%d", rank);
	setenv("SLURM_GTIDS", list, 1);
	free(list);
}

void variables_for_step(const struct options *options, const struct step_record *step)
{
	if (options->exported != NULL)
		export_variables(options->exported);
	const char *nodes = getenv("SLURM_JOB_NODELIST");
	if (nodes != NULL)
		setenv("SLURM_STEP_NODELIST", nodes, 1);
	set_number("SLURM_STEP_ID", step->id);
	set_number("SLURM_STEPID", step->id);
	set_number("SLURM_STEP_NUM_NODES", 1);
	set_number("SLURM_STEP_NUM_TASKS", step->tasks);
	set_number("SLURM_STEP_TASKS_PER_NODE", step->tasks);
	set_number("SLURM_CPUS_ON_NODE", step->cpus);
	setenv("SLURM_LAUNCH_NODE_IPADDR", "127.0.0.1", 1);
	setenv("SLURM_SRUN_COMM_HOST", "127.0.0.1", 1);
	set_task_ids(step->tasks);
	if (options->cpus_per_task > 0)
		set_number("SLURM_CPUS_PER_TASK", options->cpus_per_task);
	if (options->preserves_env)
		return;
	set_number("SLURM_NTASKS", step->tasks);
	set_number("SLURM_NPROCS", step->tasks);
	set_number("SLURM_TASKS_PER_NODE", step->tasks);
}

void variables_for_task(int rank)
{
	set_number("SLURM_PROCID", rank);
	set_number("SLURM_LOCALID", rank);
	set_number("SLURM_TASK_PID", getpid());
}
