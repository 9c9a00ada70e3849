/* A resumed job keeps its files. What it had as a pipe or as a terminal is connected to our own descriptors. */
#define _GNU_SOURCE
#include "resume.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../command/option-values.h"
#include "services.h"

static void usage(const char *format, const char *what)
{
	fprintf(stderr, "plumpos: ");
	fprintf(stderr, format, what);
	fprintf(stderr, " (PLUMP_USAGE)\n  plumpos resume --help\n");
	exit(2);
}

/* Returns the value of `--name VALUE` or `--name=VALUE`, or NULL if the argument is another one. */
static const char *value_of(const char *name, char ***args)
{
	size_t length = strlen(name);
	const char *arg = **args;
	if (strncmp(arg, name, length) != 0 || (arg[length] != 0 && arg[length] != '='))
		return NULL;
	const char *value = arg[length] == '=' ? arg + length + 1 : *++*args;
	if (value == NULL)
		usage("%s needs a value", name);
	return value;
}

static void forward_port(const char *value)
{
	char record[32];
	if (read_port(value) < 0)
		usage("--forward takes a port, as 5432, not '%s'", value);
	snprintf(record, sizeof record, "forward=%lld", read_port(value));
	services_option(record);
}

void resume_parse(struct options *options, char **args)
{
	const char *id = NULL, *on = NULL, *value;
	*options = (struct options){ .tty = 0 };
	for (; *args != NULL && !options->help; args++) {
		if (strcmp(*args, "-h") == 0 || strcmp(*args, "--help") == 0)
			options->help = 1;
		else if (strcmp(*args, "--detach") == 0)
			options->detach = 1;
		else if (strcmp(*args, "--edited-input") == 0)
			text_record(&options->request, "editedinput=1");
		else if (strcmp(*args, "--no-undo") == 0)
			text_record(&options->request, "noundo=1");
		else if (strcmp(*args, "--send-again") == 0)
			text_record(&options->request, "sendagain=1");
		else if (strcmp(*args, "--ssh-agent") == 0)
			services_option("sshagent=1");
		else if ((value = value_of("--forward", &args)) != NULL)
			forward_port(value);
		else if ((value = value_of("--on", &args)) != NULL)
			on = value;
		else if (**args != '-' && id == NULL)
			id = *args;
		else if (strcmp(*args, "--debug") != 0)
			usage(**args == '-' ? "unknown option '%s'" : "plumpos resume: unexpected argument '%s'", *args);
	}
	if (options->help)
		return;
	if (id == NULL)
		usage("plumpos resume: %s is required; 'plumpos checkpoint --list' shows them", "the ID of a checkpoint");
	if (strlen(id) != 8 || strspn(id, "0123456789abcdef") != 8)
		usage("plumpos resume: '%s' is not the ID of a checkpoint; 'plumpos checkpoint --list' shows them", id);
	if (on != NULL && check_any(on) < 0)
		usage("--on takes one or more NODEs, as n1 or n1,n3, not '%s'", on);
	text_record(&options->request, "verb=resume");
	text_record(&options->request, "id=%s", id);
	if (on != NULL)
		text_record(&options->request, "on=%s", on);
}

void resume_describe(struct resumed *resumed, const char *text)
{
	uint64_t *at = resumed->delivered;
	resumed->is_set = sscanf(text, "%3s %d %" SCNu64 " %" SCNu64 " %" SCNu64, resumed->stdio, &resumed->files, at + CHANNEL_OUT,
	                         at + CHANNEL_ERR, at + CHANNEL_SCREEN) == 5;
}

/* The text is FD INODE HEX-PATH, where the inode 0 accepts any file. If our own descriptor has that file already,
 * the caller may share its offset, so it stays. */
void resume_open_output(struct resumed *resumed, char *text)
{
	struct stat ours, theirs;
	size_t length = 0;
	int fd = *text - '0';
	char *digits;
	unsigned long long inode;
	if ((fd != 1 && fd != 2) || text[1] != ' ' || resumed->outputs[fd] > 0)
		return;
	inode = strtoull(text + 2, &digits, 10);
	digits += *digits == ' ';
	for (unsigned char byte; sscanf(digits + 2 * length, "%2hhx", &byte) == 1 && digits[1 + 2 * length] != 0;)
		text[length++] = (char)byte;
	text[length] = 0;
	int is_ours = fstat(fd, &ours) == 0 && stat(text, &theirs) == 0 && ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino;
	if (!is_ours && (resumed->outputs[fd] = open(text, O_WRONLY | O_APPEND | O_NOCTTY | O_CLOEXEC)) < 0)
		fprintf(stderr, "plumpos resume: the output cannot continue in %s: %s\n", text, strerror(errno));
	if (inode == 0 || resumed->outputs[fd] <= 0 || (fstat(resumed->outputs[fd], &theirs) == 0 && theirs.st_ino == inode))
		return;
	close(resumed->outputs[fd]);
	resumed->outputs[fd] = -1;
	fprintf(stderr, "plumpos resume: the output cannot continue in %s, which has been replaced\n", text);
}

void resume_inspect(struct resumed *resumed, struct local *local, int is_detached)
{
	const char *stdio = resumed->stdio;
	int has_terminal = strchr(stdio, 't') != NULL, screen = stdio[1] == 't' ? 1 : 2;
	for (int i = 1; i < 3; i++)
		if (resumed->outputs[i] > 2)
			dup2(resumed->outputs[i], i);
	local_inspect(local, has_terminal && !is_detached && isatty(screen) ? 0 : -1, 0);
	resumed->screen = has_terminal && local->terminal < 0 ? fcntl(screen, F_DUPFD_CLOEXEC, 3) : -1;
	for (int i = 0; i < 3; i++)
		if (stdio[i] == 'p' && local->kind[i] != KIND_CLOSED)
			local->kind[i] = KIND_PIPE;
		else if (local->kind[i] != KIND_TTY || stdio[i] != 't')
			local->kind[i] = KIND_NULL;
}
