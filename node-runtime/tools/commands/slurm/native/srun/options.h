/* The command line of srun. */
#ifndef SRUN_OPTIONS_H
#define SRUN_OPTIONS_H

/* A count is 0, and a text is NULL, if its option was not given. */
struct options {
	int tasks, tasks_per_node, cpus_per_task, wait_seconds;
	int is_exact, is_exclusive, overlaps, overcommits, is_immediate;
	int labels, is_unbuffered, kills_on_bad_exit, preserves_env;
	long minutes;
	const char *name, *input, *output, *error, *open_mode, *directory, *exported, *mpi;
	/* These matter only outside a job. */
	const char *memory, *memory_per_cpu, *nodelist, *exclude;
	char **command;
};

/* Exits after --help or --version, and for an invalid or refused option. */
void options_parse(struct options *options, int argc, char **argv);

/* Returns the value of a variable that holds a positive number, or 0. */
int count_in_variable(const char *name);

#endif
