/* Finds the list of safe directories, and looks a directory up in it. */
#define _GNU_SOURCE
#include "safe-directories.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "owned-file.h"

#define LIST "plumpos/safe-directories"
#define ADVICE "to trust it, add its directory to %s"

static const char *absolute_variable(const char *name)
{
	const char *value = getenv(name);
	return value != NULL && *value == '/' ? value : NULL;
}

static char *trim(char *line)
{
	size_t length = strlen(line);
	while (length > 0 && strchr(" \t", line[length - 1]) != NULL)
		line[--length] = 0;
	return line + strspn(line, " \t");
}

/* A line is an absolute path, `~/PATH`, one of them with a last part `*` for all directories below it, or `*` for all.
 */
static int covers(const char *line, const char *directory, const char *home)
{
	char named[PATH_MAX];
	char real[PATH_MAX];
	if (strcmp(line, "*") == 0)
		return 1;
	int is_in_home = home != NULL && strncmp(line, "~/", 2) == 0;
	int length = snprintf(named, sizeof named, "%s%s", is_in_home ? home : "", line + is_in_home);
	if (length < 0 || length >= PATH_MAX || *named != '/')
		return 0;
	int is_tree = length > 1 && strcmp(named + length - 2, "/*") == 0;
	named[length - is_tree] = 0;
	if (realpath(named, real) == NULL)
		return 0;
	if (!is_tree)
		return strcmp(directory, real) == 0;
	size_t prefix = strcmp(real, "/") == 0 ? 0 : strlen(real);
	return strncmp(directory, real, prefix) == 0 && directory[prefix] == '/';
}

static int is_listed(char *text, const char *directory, const char *home)
{
	char *rest = text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
	while (rest != NULL)
		if (covers(trim(strsep(&rest, "\r\n")), directory, home))
			return 1;
	return 0;
}

int is_safe_directory(const char *directory, char *advice, size_t capacity)
{
	const char *home = absolute_variable("HOME");
	const char *base = absolute_variable("XDG_CONFIG_HOME");
	char path[PATH_MAX];
	struct owned_file list;
	int is_safe = 0;
	if (home == NULL && base == NULL) {
		snprintf(advice, capacity, "to trust it, set HOME and add its directory to ~/.config/" LIST);
		return 0;
	}
	snprintf(path, sizeof path, "%s%s/" LIST, base == NULL ? home : base, base == NULL ? "/.config" : "");
	snprintf(advice, capacity, ADVICE, path);
	if (!owned_file_read(&list, path, 1))
		return 0;
	if (*list.distrust != 0)
		snprintf(advice, capacity, ADVICE ", which is not used while it %s", path, list.distrust);
	else if (list.bytes == NULL || strlen(list.bytes) != list.length)
		snprintf(advice, capacity, ADVICE ", which cannot be read as UTF-8 text", path);
	else
		is_safe = is_listed(list.bytes, directory, home);
	free(list.bytes);
	return is_safe;
}
