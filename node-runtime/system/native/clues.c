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
enum { FIRST_USER_PORT = 1024, FIRST_DISPLAY_PORT = 6000, PORT_COUNT = 65536, MAX_NAMED_SCRIPTS = 4 };

static char **args;
static unsigned char seen_ports[PORT_COUNT / 8];
static char script[MAX_SCRIPT_BYTES + 1];

static void blank_comment_lines(char *text)
{
	for (char *line = text; *line != 0;) {
		size_t length = strcspn(line, "\n");
		if (line[strspn(line, " \t")] == '#')
			memset(line, ' ', length);
		line += length + (line[length] != 0);
	}
}

/* Returns 1 if the file is text that starts with `prefix`. */
static int load(const char *path, const char *prefix, char text[MAX_SCRIPT_BYTES + 1])
{
	struct stat state;
	size_t length = strlen(prefix);
	int fd = stat(path, &state) < 0 || !S_ISREG(state.st_mode) ? -1 : open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return 0;
	int fits = read_some(fd, text, length) == (ssize_t)length && memcmp(text, prefix, length) == 0;
	ssize_t n = fits ? read_some(fd, text, MAX_SCRIPT_BYTES) : -1;
	close(fd);
	int is_text = n >= 0 && memchr(text, 0, (size_t)n) == NULL;
	text[is_text ? n : 0] = 0;
	blank_comment_lines(text);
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
	*script = 0;
	memset(seen_ports, 0, sizeof seen_ports);
	if (is_interpreter(program[0])) {
		for (int i = 1; i < LEADING_ARGS && program[i] != NULL; i++)
			if (*program[i] != '-' && load(program[i], "", script))
				return;
	} else if (find_program(program[0], getenv("PATH"), path, sizeof path) == 0) {
		load(path, "#!", script);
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

/* Describes each port only once. */
static void describe_port(struct text *request, unsigned long port, int *count)
{
	if (port < FIRST_USER_PORT || port >= PORT_COUNT || *count == MAX_NAMED_PORTS || (seen_ports[port / 8] >> port % 8 & 1))
		return;
	seen_ports[port / 8] |= (unsigned char)(1 << port % 8);
	text_record(request, "named=%lu", port);
	++*count;
}

/* A DISPLAY with a host name, as after `ssh -X`, stands for a port too. */
static void describe_ports(struct text *request, char **texts, int *count)
{
	for (; texts != NULL && *texts != NULL; texts++) {
		const char *colon = strrchr(*texts, ':');
		if (strncmp(*texts, "DISPLAY=", 8) == 0 && colon != NULL && colon > *texts + 8)
			describe_port(request, FIRST_DISPLAY_PORT + strtoul(colon + 1, NULL, 10), count);
		for (char *at = *texts; (at = strpbrk(at, "0123456789")) != NULL;)
			describe_port(request, strtoul(at, &at, 10), count);
	}
}

static int has_script_suffix(const char *word)
{
	static const char *const suffixes[] = { SCRIPT_SUFFIXES };
	const char *dot = strrchr(word, '.');
	for (size_t i = 0; dot != NULL && i < sizeof suffixes / sizeof suffixes[0]; i++)
		if (strcmp(dot + 1, suffixes[i]) == 0)
			return 1;
	return 0;
}

/* A script may also stand behind `timeout`, or in the command line of a shell. */
static void describe_ports_of_scripts(struct text *request)
{
	static const char separators[] = " \t\n;&|()<>'\"`";
	static char text[MAX_SCRIPT_BYTES + 1];
	char word[PATH_MAX];
	int count = 0, tries = 0;
	describe_ports(request, (char *[]){ script, NULL }, &count);
	for (int i = 1; i < MAX_INSPECTED_ARGS && args[i] != NULL; i++)
		for (const char *at = args[i]; *(at += strspn(at, separators)) != 0; at += strcspn(at, separators)) {
			snprintf(word, sizeof word, "%.*s", (int)strcspn(at, separators), at);
			int has_suffix = has_script_suffix(word);
			if ((has_suffix || strncmp(word, "./", 2) == 0) && tries++ < MAX_NAMED_SCRIPTS && load(word, has_suffix ? "" : "#!", text))
				describe_ports(request, (char *[]){ text, NULL }, &count);
		}
}

void clues_describe(struct text *request, char **env)
{
	static const char *const calls[] = { CALL_MARKS, NULL };
	/* These lines are counted separately, because many that have `self.db` would push out the others. */
	static const char *const databases[] = { DATABASE_MARKS, NULL };
	describe_lines(request, calls);
	describe_special_files(request);
	describe_ports(request, args, &(int){ 0 });
	describe_ports(request, env, &(int){ 0 });
	describe_ports_of_scripts(request);
	describe_wal_databases(request, args, describe_lines(request, databases), env);
}
