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

/* Ends the item at its comma, and returns the next one or NULL. A comma inside quotes belongs to the item. */
static char *cut_item(char *item)
{
	char quote = 0;
	for (char *at = item; *at != 0; at++) {
		if (quote == 0 && *at == ',')
			return cut_at(at, ',');
		if (quote == 0 && (*at == '"' || *at == '\''))
			quote = *at;
		else if (*at == quote)
			quote = 0;
	}
	return NULL;
}

/* As in Slurm, the quotes around a whole item are removed, and those around a value are not. */
static char *unquoted(char *item)
{
	size_t length = strlen(item);
	if (length < 2 || (*item != '"' && *item != '\'') || item[length - 1] != *item)
		return item;
	item[length - 1] = 0;
	return item + 1;
}

static int is_exported(char *const *items, const char *variable)
{
	static const char FUNCTION[] = "BASH_FUNC_" SLURM_BASH_FUNCTION "%%=";
	size_t length = strcspn(variable, "=");
	for (; *items != NULL; items++)
		if (strcasecmp(*items, "ALL") == 0 || (strncmp(*items, variable, length) == 0 && (*items)[length] == 0))
			return 1;
	return strncmp(variable, "SLURM", 5) == 0 || strncmp(variable, "PLUMPOS_", 8) == 0 ||
	       strncmp(variable, FUNCTION, sizeof FUNCTION - 1) == 0;
}

static void export_variables(const char *list)
{
	size_t size = strlen(list) + 1;
	char *copy = memcpy(allocate(1, size), list, size);
	char **items = allocate((int)size + 1, sizeof *items), **end = items, **kept = environ;
	for (char *item = copy, *next; item != NULL; item = next) {
		next = cut_item(item);
		*end++ = unquoted(item);
	}
	for (char **entry = environ; *entry != NULL; entry++)
		if (is_exported(items, *entry))
			*kept++ = *entry;
	*kept = NULL;
	for (char **item = items; item < end; item++) {
		const char *value = cut_at(*item, '=');
		if (value != NULL)
			setenv(*item, value, 1);
	}
	free(items);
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
