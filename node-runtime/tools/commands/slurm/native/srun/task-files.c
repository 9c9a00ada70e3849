/* The files that -i, -o and -e name for a task. The patterns are those of ../../file-pattern.ts. */
#define _GNU_SOURCE
#include "task-files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/records.h"
#include "native/text.h"
#include "report.h"

enum { MAX_PADDING = 10 };
/* The value of %a outside an array, as in Slurm. */
#define NO_INDEX "4294967294"

static const char *variable(const char *name, const char *otherwise)
{
	const char *value = getenv(name);
	return value == NULL ? otherwise : value;
}

/* Returns -1 if the letter stands for no number. */
static long long number_for(char letter, int step, int rank)
{
	const char *id = variable("SLURM_JOB_ID", "0");
	long long index = strtoll(variable("SLURM_ARRAY_TASK_ID", NO_INDEX), NULL, 10);
	const long long numbers[] = { strtoll(variable("SLURM_ARRAY_JOB_ID", id), NULL, 10),
		                      index,
		                      index % 10,
		                      strtoll(id, NULL, 10),
		                      strtoll(id, NULL, 10),
		                      0,
		                      step,
		                      rank };
	const char *letters = "AabjJnst", *at = letter == 0 ? NULL : strchr(letters, letter);
	return at == NULL ? -1 : numbers[at - letters];
}

static const char *text_for(char letter)
{
	switch (letter) {
	case '%':
		return "%";
	case 'N':
		return variable("SLURMD_NODENAME", "");
	case 'u':
		return variable("SLURM_JOB_USER", "");
	case 'x':
		return variable("SLURM_JOB_NAME", "");
	default:
		return NULL;
	}
}

/* Adds the value of the symbol at the start of `at`, and returns the rest of the pattern. */
static const char *add_symbol(struct text *name, const char *at, int step, int rank)
{
	char digits[48];
	const char *letter = at + 1 + strspn(at + 1, "0123456789"), *text = text_for(*letter);
	long width = letter == at + 1 ? 0 : strtol(at + 1, NULL, 10);
	long long number = number_for(*letter, step, rank);
	if (number >= 0) {
		int length = snprintf(digits, 24, "%0*lld", (int)(width > MAX_PADDING ? MAX_PADDING : width), number);
		if (*letter == 'J')
			snprintf(digits + length, 24, ".%d", step);
		text = digits;
	}
	text_add(name, text == NULL ? "%" : text, text == NULL ? 1 : strlen(text));
	return text == NULL ? at + 1 : letter + 1;
}

/* A backslash turns all symbols off. A relative name starts from the tasks' directory. */
static char *expand(const char *pattern, const char *directory, int step, int rank)
{
	struct text name = { 0 };
	int is_literal = strchr(pattern, '\\') != NULL;
	if (directory != NULL && *pattern != '/') {
		text_add(&name, directory, strlen(directory));
		text_add(&name, "/", 1);
	}
	for (const char *at = pattern; *at != 0;)
		if (*at == '%' && !is_literal) {
			at = add_symbol(&name, at, step, rank);
		} else {
			text_add(&name, at, *at != '\\');
			at++;
		}
	text_add(&name, "", 1);
	if (name.failed)
		fail("there is not enough memory");
	return name.bytes;
}

static void make_parents(char *path)
{
	for (char *slash = strchr(path + (*path == '/'), '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		mkdir(path, 0777);
		*slash = '/';
	}
}

/* Returns `own` for the value "all", and for the number of this task. */
static int open_file(const struct options *options, const char *pattern, int own, int step, int rank)
{
	int appends = options->open_mode != NULL && (*options->open_mode == 'a' || *options->open_mode == 'A');
	int flags = own == STDIN_FILENO ? O_RDONLY : O_WRONLY | O_CREAT | O_APPEND | (appends ? 0 : O_TRUNC);
	long long only = pattern == NULL ? -1 : read_number(pattern, options->tasks - 1);
	if (pattern == NULL || strcasecmp(pattern, "all") == 0 || strcmp(pattern, "-") == 0 || only == rank)
		return own;
	int is_none = only >= 0 || strcasecmp(pattern, "none") == 0;
	char *path = expand(is_none ? "/dev/null" : pattern, options->directory, step, rank);
	int fd = open(path, flags | O_CLOEXEC, 0666);
	if (fd < 0 && errno == ENOENT && own != STDIN_FILENO) {
		make_parents(path);
		fd = open(path, flags | O_CLOEXEC, 0666);
	}
	if (fd < 0)
		fail("Could not open %s: %s", path, strerror(errno));
	free(path);
	return fd;
}

void task_files_open(const struct options *options, int step, int rank, int fds[3])
{
	fds[0] = open_file(options, options->input, STDIN_FILENO, step, rank);
	fds[1] = open_file(options, options->output, STDOUT_FILENO, step, rank);
	int shares_output = options->error == NULL && fds[1] != STDOUT_FILENO;
	fds[2] = shares_output ? fds[1] : open_file(options, options->error, STDERR_FILENO, step, rank);
}
