/* Reads a command's script. The agent does not, because this needs the user's rights and may block on any file system. */
#define _GNU_SOURCE
#include "clues.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec.h"
#include "io.h"
#include "wal-databases.h"

enum { MAX_SCRIPT_BYTES = 128 * 1024, MAX_CLUES = 32, MAX_CLUE_BYTES = 300, LEADING_ARGS = 4, MAX_INSPECTED_ARGS = 32 };

static char **args;
static char script[MAX_SCRIPT_BYTES + 1];

static void blank_comment_lines(void)
{
	for (char *line = script; *line != 0;) {
		size_t length = strcspn(line, "\n");
		if (line[strspn(line, " \t")] == '#')
			memset(line, ' ', length);
		line += length + (line[length] != 0);
	}
}

/* Returns 1 if the file is text that starts with `prefix`. */
static int load(const char *path, const char *prefix)
{
	struct stat state;
	size_t length = strlen(prefix);
	int fd = stat(path, &state) < 0 || !S_ISREG(state.st_mode) ? -1 : open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return 0;
	int fits = read_some(fd, script, length) == (ssize_t)length && memcmp(script, prefix, length) == 0;
	ssize_t n = fits ? read_some(fd, script, MAX_SCRIPT_BYTES) : -1;
	close(fd);
	int is_text = n >= 0 && memchr(script, 0, (size_t)n) == NULL;
	script[is_text ? n : 0] = 0;
	blank_comment_lines();
	return is_text;
}

/* Accepts a version after the name, as in python3.13. */
static int is_interpreter(const char *program)
{
	static const char *const names[] = { INTERPRETER_COMMANDS };
	const char *name = strrchr(program, '/') == NULL ? program : strrchr(program, '/') + 1;
	size_t length = strcspn(name, "0123456789");
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strlen(names[i]) == length && memcmp(names[i], name, length) == 0)
			return 1;
	return 0;
}

void clues_read(char **program)
{
	char path[PATH_MAX];
	args = program;
	if (is_interpreter(program[0])) {
		for (int i = 1; i < LEADING_ARGS && program[i] != NULL; i++)
			if (*program[i] != '-' && load(program[i], ""))
				return;
	} else if (find_program(program[0], getenv("PATH"), path, sizeof path) == 0) {
		load(path, "#!");
	}
}

int clues_mention(const char *text)
{
	for (char **arg = args; arg != NULL && *arg != NULL; arg++)
		if (strstr(*arg, text) != NULL)
			return 1;
	return strstr(script, text) != NULL;
}

static int has_mark(const char *line, size_t length, const char *const *marks)
{
	for (; *marks != NULL; marks++)
		if (memmem(line, length, *marks, strlen(*marks)) != NULL)
			return 1;
	return 0;
}

/* Adds a record for each of the first lines that have one of the marks. Returns these lines, until the next call. */
static const char *describe_lines(struct text *request, const char *const *marks)
{
	static char lines[MAX_CLUES * (MAX_CLUE_BYTES + 1) + 1];
	char *end = lines;
	int count = 0;
	*end = 0;
	for (const char *line = script; *line != 0 && count < MAX_CLUES;) {
		size_t length = strcspn(line, "\n");
		if (has_mark(line, length, marks)) {
			int kept = length < MAX_CLUE_BYTES ? (int)length : MAX_CLUE_BYTES;
			text_record(request, "clue=%.*s", kept, line);
			end += sprintf(end, "%.*s\n", kept, line);
			count++;
		}
		line += length + (line[length] != 0);
	}
	return lines;
}

static void describe_special_files(struct text *request)
{
	struct stat state;
	char real[PATH_MAX];
	for (int i = 1; i < MAX_INSPECTED_ARGS && args[i] != NULL; i++) {
		const char *path = *args[i] == '-' && strchr(args[i], '=') != NULL ? strchr(args[i], '=') + 1 : args[i];
		/* These paths name descriptors, which the job inherits. */
		if (strncmp(path, "/dev/", 5) == 0 || strncmp(path, "/proc/", 6) == 0 || stat(path, &state) < 0)
			continue;
		if ((S_ISFIFO(state.st_mode) || S_ISSOCK(state.st_mode)) && realpath(path, real) != NULL)
			text_record(request, "special=%s", real);
	}
}

void clues_describe(struct text *request, char **env)
{
	static const char *const calls[] = { CALL_MARKS, NULL };
	/* These lines are counted separately, because many that have `self.db` would push out the others. */
	static const char *const databases[] = { DATABASE_MARKS, NULL };
	describe_lines(request, calls);
	describe_special_files(request);
	describe_wal_databases(request, args, describe_lines(request, databases), env);
}
