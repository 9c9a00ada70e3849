/*
 * Parses the options of `run`, `sh` and their openMosix aliases from the arguments, environment and configuration file.
 */
#define _GNU_SOURCE
#include "options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "native/exec.h"
#include "native/records.h"
#include "config.h"
#include "option-values.h"

static void usage(const char *command, const char *format, const char *what, const char *value)
{
	fprintf(stderr, "plumpos: ");
	fprintf(stderr, format, what, value);
	fprintf(stderr, " (PLUMP_USAGE)\n  plumpos %s --help\n", command);
	exit(2);
}

/* RUN_OPTIONS is generated from common/cli/run-options.ts. */
#define AS_ENTRY(index, ...) { __VA_ARGS__ },
#define AS_INDEX(index, ...) index,

static const struct option {
	const char *name, *key, *takes;
	/* A function of option-values.h, or NULL for a flag. */
	long long (*check)(const char *text);
} table[] = { RUN_OPTIONS(AS_ENTRY) };

enum { RUN_OPTIONS(AS_INDEX) OPTIONS };

static const char *given[OPTIONS];

/* Whether the option may be repeated. Each of its ports is a record of its own. */
static int is_list(const struct option *option)
{
	return option->check == check_publish || option->check == read_port;
}

static long long check(const char *command, const struct option *option, const char *value)
{
	long long number = option->check == NULL ? 1 : option->check(value);
	if (number >= 0)
		return number;
	fprintf(stderr, "plumpos: --%s takes %s, not '%s' (PLUMP_USAGE)\n  plumpos %s --help\n", option->name, option->takes, value, command);
	exit(2);
}

static void add_to_request(struct options *options, const char *command, const struct option *option, const char *value)
{
	long long number = check(command, option, value);
	if (number == 0)
		text_record(&options->request, "%s=%s", option->key, value);
	else if (option->key != NULL)
		text_record(&options->request, "%s=%lld", option->key, number);
}

static const struct option *find(const char *name, size_t length)
{
	for (size_t i = 0; i < OPTIONS; i++)
		if (strlen(table[i].name) == length && memcmp(table[i].name, name, length) == 0)
			return &table[i];
	return NULL;
}

/* Parses options up to the first argument that is not one. */
static char **parse_args(struct options *options, const char *command, char **args)
{
	for (; *args != NULL && (*args)[0] == '-' && (*args)[1] != 0; args++) {
		char *arg = *args;
		if (strcmp(arg, "--") == 0)
			return args + 1;
		if (strcmp(arg, "-h") == 0 || strcmp(arg, "--help") == 0)
			options->help = 1;
		if (options->help || strcmp(arg, "--debug") == 0)
			continue;
		size_t length = strcspn(arg, "=");
		const struct option *option = arg[1] == '-' ? find(arg + 2, length - 2) : NULL;
		if (option == NULL)
			usage(command, "unknown option '%s'%s", arg, "");
		char *value = arg[length] == '=' ? arg + length + 1 : NULL;
		if (option->check == NULL && value != NULL)
			usage(command, "--%s takes no value%s", option->name, "");
		if (option->check != NULL && value == NULL && (value = *++args) == NULL)
			usage(command, "--%s needs a value%s", option->name, "");
		check(command, option, value);
		given[option - table] = value == NULL ? "1" : value;
		if (is_list(option))
			add_to_request(options, command, option, value);
	}
	return args;
}

static int has_placement(void)
{
	return given[ON] != NULL || given[HOME] != NULL || given[BEST] != NULL;
}

static int is_placement(size_t i)
{
	return i == ON || i == HOME || i == BEST;
}

/* Sets an option from a source of lower precedence, unless it is already set. */
static void set_default(size_t i, const char *value)
{
	int no_flag = table[i].check == NULL && (strcmp(value, "0") == 0 || strcmp(value, "false") == 0);
	int other = (i == CPUJOB && given[IOJOB] != NULL) || (i == IOJOB && given[CPUJOB] != NULL);
	if (given[i] == NULL && *value != 0 && !no_flag && !other)
		given[i] = value;
}

/* As with the other commands, PLUMPOS_MEM=2G stands for --mem 2G unless that option is given. */
static void take_environment(void)
{
	char name[32] = "PLUMPOS_";
	int is_placed = has_placement();
	for (size_t i = 0; i < OPTIONS; i++) {
		size_t k = 0;
		for (; table[i].name[k] != 0; k++)
			name[8 + k] = table[i].name[k] == '-' ? '_' : (char)(table[i].name[k] - 32);
		name[8 + k] = 0;
		if (getenv(name) != NULL && !(is_placed && is_placement(i)))
			set_default(i, getenv(name));
	}
}

static int skip_placement;

/* Checks a value while its line in the configuration file is still known. Ports are checked one by one. */
static void check_configured(const struct option *option, const char *value)
{
	char *copy = strdup(value), *rest = copy, *item;
	while ((item = strsep(&rest, is_list(option) ? "," : "")) != NULL) {
		if (option->check(item) >= 0)
			continue;
		config_print_location();
		fprintf(stderr, "--%s takes %s, not '%s' (PLUMP_USAGE)\n  plumpos run --help\n", option->name, option->takes, item);
		exit(2);
	}
	free(copy);
}

static void take_configured(const char *name, const char *value)
{
	const struct option *option = find(name, strlen(name));
	if (option == NULL || (skip_placement && is_placement((size_t)(option - table))))
		return;
	set_default((size_t)(option - table), value);
	if (given[option - table] == value && option->check != NULL)
		check_configured(option, value);
}

/* Ports from the environment or the configuration file come as one comma-separated list. */
static void add_ports(struct options *options, const char *command, const struct option *option, const char *list)
{
	char port[64];
	for (; list != NULL; list = strchr(list, ',')) {
		list += *list == ',';
		snprintf(port, sizeof port, "%.*s", (int)strcspn(list, ","), list);
		add_to_request(options, command, option, port);
	}
}

static void finish(struct options *options, const char *command, int is_in_batch)
{
	const char *from_arguments[OPTIONS];
	memcpy(from_arguments, given, sizeof given);
	take_environment();
	skip_placement = has_placement();
	if (!options->help)
		config_read(take_configured, is_in_batch);
	if ((given[ON] != NULL) + (given[HOME] != NULL) + (given[BEST] != NULL) > 1)
		usage(command, "--on, --home and --best exclude each other%s%s", "", "");
	if (given[CPUJOB] != NULL && given[IOJOB] != NULL)
		usage(command, "--cpujob and --iojob exclude each other%s%s", "", "");
	for (size_t i = 0; i < OPTIONS; i++)
		if (given[i] != NULL && !is_list(&table[i]))
			add_to_request(options, command, &table[i], given[i]);
		else if (from_arguments[i] == NULL)
			add_ports(options, command, &table[i], given[i]);
	options->tty = given[NO_TTY] != NULL || given[DETACH] != NULL ? -1 : given[TTY] != NULL;
	options->detach = given[DETACH] != NULL;
}

/* The openMosix commands that give the balancer a hint about a program. */
static const char *const hints[] = { "cpujob", "iojob", "nodecay", "slowdecay", "fastdecay", NULL };

static void take_hint(const char *name)
{
	if (strcmp(name, "cpujob") == 0)
		given[CPUJOB] = "1";
	else if (strcmp(name, "iojob") == 0)
		given[IOJOB] = "1";
	else
		given[DECAY] = *name == 'n' ? "no" : *name == 's' ? "slow" : "fast";
}

static int is_one_of(const char *command, const char *const *names)
{
	while (*names != NULL && strcmp(command, *names) != 0)
		names++;
	return *names != NULL;
}

/* In `mosrun [-h|NODE|LIST] PROGRAM`, a number is always a node, and a name is one unless a program has that name. */
static char **parse_alias(struct options *options, const char *command, char **args)
{
	int runon = strcmp(command, "runon") == 0, mosrun = strcmp(command, "mosrun") == 0;
	if (mosrun && *args != NULL && strcmp(*args, "-l") == 0) /* -l means unlocked, which is the default */
		args++;
	const char *first = *args == NULL ? "" : *args;
	char path[4096];
	if (strcmp(first, "--help") == 0 || (mosrun && first[0] == '-' && strcmp(first, "-h") != 0))
		return parse_args(options, "run", args);
	if (is_one_of(command, hints)) {
		take_hint(command);
		return args;
	}
	int home = !runon && (!mosrun || strcmp(first, "-h") == 0);
	int node = runon || (mosrun && !home && (first[strspn(first, "0123456789,.-")] == 0 || find_program(first, getenv("PATH"), path, sizeof path) != 0));
	if (home) {
		given[HOME] = "1";
		args += mosrun;
	} else if (node && *first != 0 && args[1] != NULL) {
		given[ON] = first;
		args++;
	} else if (runon) {
		usage("run", "runon takes a NODE and a PROGRAM%s%s", "", "");
	}
	if (home || runon)
		given[NOMIG] = "1";
	return args;
}

int options_is_ours(const char *command)
{
	static const char *const ours[] = { "run", "sh", "mosrun", "runon", "runhome", "nomig", NULL };
	return is_one_of(command, ours) || is_one_of(command, hints);
}

void options_parse(struct options *options, const char *command, char **args, int is_in_batch)
{
	*options = (struct options){ .tty = 0 };
	int run = strcmp(command, "run") == 0, sh = strcmp(command, "sh") == 0;
	if (sh && *args != NULL && strcmp(*args, "--help") == 0)
		parse_args(options, command, args);
	if (sh)
		args[-1] = "sh"; /* `plumpos sh -c X` is `plumpos run sh -c X` */
	options->program = sh ? args - 1 : run ? parse_args(options, command, args) : parse_alias(options, command, args);
	if (options->program[0] == NULL && !options->help)
		usage("run", "plumpos %s: a program is required%s", command, "");
	finish(options, sh ? command : "run", is_in_batch);
}
