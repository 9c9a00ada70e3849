/* The command line of srun. */
#define _GNU_SOURCE
#include "options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "native/records.h"
#include "option-table.h"
#include "report.h"

enum { MAX_COUNT = 999999 };

static const char HELP[] =
	"Usage: srun [OPTIONS] COMMAND [ARGUMENT...]\n"
	"\n"
	"In a Slurm job, starts the tasks of a step on the job's CPUs. Elsewhere, runs them as one job in the "
	"foreground.\n"
	"\n"
	"  -n, --ntasks=N            the number of tasks (default: that of the job)\n"
	"  -c, --cpus-per-task=N     the CPUs of each task; implies --exact\n"
	"      --exact, --exclusive  hold only the CPUs of the tasks, and not all of the job\n"
	"      --overlap             do not wait for CPUs that other steps hold\n"
	"  -O, --overcommit          allow more tasks than CPUs\n"
	"  -I, --immediate           fail if other steps hold the CPUs\n"
	"  -i, --input=PATTERN       the file for stdin, 'none', or the number of the one task that gets it\n"
	"  -o, --output=PATTERN      the file for stdout, with %j, %s, %t, %A, %a, %x and %u\n"
	"  -e, --error=PATTERN       the file for stderr (default: that for stdout)\n"
	"      --open-mode=MODE      append or truncate\n"
	"  -l, --label               start each line with the number of its task\n"
	"  -u, --unbuffered          do not wait for the end of a line\n"
	"  -K, --kill-on-bad-exit    end all tasks when one fails\n"
	"  -W, --wait=SECONDS        end all tasks this long after the first has ended\n"
	"  -t, --time=TIME           the time limit, as MM, HH:MM:SS or D-HH\n"
	"  -D, --chdir=DIR           the working directory\n"
	"      --export=LIST         ALL, NONE, NAME and NAME=VALUE\n"
	"  -J, --job-name=NAME       the name in sacct\n"
	"      --mpi=none            let the tasks of an MPI program run unconnected\n"
	"\n"
	"Outside a job, --mem, --mem-per-cpu, -w and -x work as in sbatch. Options that only bind or place tasks are "
	"ignored.\n";

int count_in_variable(const char *name)
{
	const char *text = getenv(name);
	long long count = text == NULL ? 0 : read_number(text, MAX_COUNT);
	return count < 0 ? 0 : (int)count;
}

static int count_of(const char *text, const char *option, int minimum)
{
	long long count = read_number(text, MAX_COUNT);
	if (count < minimum)
		refuse("Invalid numeric value \"%s\" for --%s.", text, option);
	return (int)count;
}

/* Seconds are rounded up to a minute. Returns 0 for no limit. */
static long minutes_of(const char *text)
{
	long parts[3] = { 0, 0, 0 }, days = -1;
	int count = 0;
	if (strcmp(text, "-1") == 0 || strcasecmp(text, "infinite") == 0 || strcasecmp(text, "unlimited") == 0)
		return 0;
	for (char *at = (char *)text, separator = ':'; separator != 0; at++) {
		size_t digits = strspn(at, "0123456789");
		long value = strtol(at, &at, 10);
		separator = *at;
		int is_days = separator == '-' && count == 0 && days < 0;
		if (digits == 0 || digits > 5 || count == 3 || !(is_days || separator == ':' || separator == 0))
			refuse("Invalid --time specification '%s': write it as 30, 1:30:00 or 2-12", text);
		*(is_days ? &days : &parts[count++]) = value;
	}
	if (days < 0 && count < 3)
		return parts[0] + (parts[1] + 59) / 60;
	return ((days < 0 ? 0 : days) * 24 + parts[0]) * 60 + parts[1] + (parts[2] + 59) / 60;
}

static void refuse_devices(const char *value, const char *option)
{
	const char *colon = strrchr(value, ':');
	if (strcasecmp(value, "none") != 0 && strcmp(colon == NULL ? value : colon + 1, "0") != 0)
		refuse("--%s is refused: PlumpOS gives jobs no GPUs or other devices", option);
}

static void check_job_id(const char *id)
{
	const char *own = getenv("SLURM_JOB_ID");
	if (own == NULL || strcmp(own, id) != 0)
		refuse("--jobid is refused: only a job itself can start its steps");
}

/* Returns whether the option is one that only stores its text. */
static int take_text(struct options *options, int code)
{
	const struct {
		int code;
		const char **text;
	} rows[] = { { 'D', &options->directory },
		     { 'e', &options->error },
		     { 'i', &options->input },
		     { 'J', &options->name },
		     { 'o', &options->output },
		     { 'w', &options->nodelist },
		     { 'x', &options->exclude },
		     { OPTION_EXPORT, &options->exported },
		     { OPTION_MEMORY, &options->memory },
		     { OPTION_MEMORY_PER_CPU, &options->memory_per_cpu },
		     { OPTION_MPI, &options->mpi },
		     { OPTION_OPEN_MODE, &options->open_mode } };
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (rows[i].code == code) {
			*rows[i].text = optarg;
			return 1;
		}
	return 0;
}

static void take_flag(struct options *options, int code)
{
	options->preserves_env |= code == 'E';
	options->is_immediate |= code == 'I';
	options->labels |= code == 'l';
	options->overcommits |= code == 'O';
	options->is_unbuffered |= code == 'u';
	options->is_exact |= code == OPTION_EXACT;
	options->is_exclusive |= code == OPTION_EXCLUSIVE;
	options->overlaps |= code == OPTION_OVERLAP;
}

/* `name` is the option's long name, or NULL if its letter was typed. */
static void take_value(struct options *options, int code, const char *name)
{
	switch (code) {
	case 'c':
		options->cpus_per_task = count_of(optarg, "cpus-per-task", 1);
		break;
	case 'n':
		options->tasks = count_of(optarg, "ntasks", 1);
		break;
	case OPTION_TASKS_PER_NODE:
		options->tasks_per_node = count_of(optarg, name, 1);
		break;
	case 'W':
		options->wait_seconds = count_of(optarg, "wait", 0);
		break;
	case 'K':
		options->kills_on_bad_exit = optarg == NULL || strcmp(optarg + (*optarg == '='), "0") != 0;
		break;
	case 't':
		options->minutes = minutes_of(optarg);
		break;
	case 'N':
		if (strtol(optarg, NULL, 10) != 1)
			refuse("--nodes=%s is refused: a PlumpOS job runs on one PC", optarg);
		break;
	case OPTION_TRES_PER_TASK:
		if (strncmp(optarg, "cpu=", 4) != 0 && strncmp(optarg, "cpu:", 4) != 0)
			refuse_devices(optarg, name);
		else
			options->cpus_per_task = count_of(optarg + 4, name, 1);
		break;
	case 'G':
	case OPTION_DEVICES:
		refuse_devices(optarg, name == NULL ? "gpus" : name);
		break;
	case OPTION_JOB_ID:
		check_job_id(optarg);
		break;
	default:
		take_flag(options, code);
	}
}

static void take_option(struct options *options, int code, const char *name, const char *typed)
{
	if (code == 'h' || code == 'V') {
		fputs(code == 'h' ? HELP : "slurm " SLURM_VERSION "\n", stdout);
		exit(0);
	}
	if (code == '?')
		refuse("unrecognized or incomplete option '%s'; --help lists those that PlumpOS supports", typed);
	if (code == OPTION_REFUSED || (code < OPTION_IGNORED && strchr(REFUSED_LETTERS, code) != NULL))
		refuse("'%s' is refused: the srun of PlumpOS only starts one command now, on one PC", typed);
	if (!take_text(options, code))
		take_value(options, code, name);
}

void options_parse(struct options *options, int argc, char **argv)
{
	const struct option *table = long_options();
	const char *exported = getenv("SRUN_EXPORT_ENV");
	*options = (struct options){ .open_mode = getenv("SLURM_OPEN_MODE"),
		                     .exported = exported == NULL ? getenv("SLURM_EXPORT_ENV") : exported,
		                     .mpi = getenv("SLURM_MPI_TYPE"),
		                     .overlaps = count_in_variable("SLURM_OVERLAP"),
		                     .overcommits = count_in_variable("SLURM_OVERCOMMIT"),
		                     .is_exact = count_in_variable("SLURM_EXACT"),
		                     .labels = count_in_variable("SLURM_LABELIO"),
		                     .kills_on_bad_exit = count_in_variable("SLURM_KILL_BAD_EXIT") };
	opterr = 0;
	for (;;) {
		const char *typed = argv[optind];
		int index = -1, code = getopt_long(argc, argv, SHORT_OPTIONS, table, &index);
		if (code < 0)
			break;
		take_option(options, code, index < 0 ? NULL : table[index].name, typed);
	}
	options->command = argv + optind;
	if (options->command[0] == NULL)
		refuse("No command given to execute.");
	for (char **word = options->command; *word != NULL; word++)
		if (strcmp(*word, ":") == 0)
			refuse("':' is refused: a step runs one command; start each with its own srun");
	if (options->nodelist != NULL && strchr(options->nodelist, ',') != NULL)
		refuse("--nodelist=%s is refused: a PlumpOS job runs on one PC", options->nodelist);
}
