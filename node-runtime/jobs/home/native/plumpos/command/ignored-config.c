/* Decides whether a job may start although the configuration file is ignored, and tells the user. */
#define _GNU_SOURCE
#include "ignored-config.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-\\"
#define SPACES " \t\r\n"

/* A typographic quote has three bytes. */
enum { MAX_NAME = 64, MAX_QUOTE_BYTES = 3 };

/* `names` has a space before and after each name. A name with an escape sequence could be any name. */
static int may_be_one_of(const char *name, size_t length, const char *names)
{
	char word[MAX_NAME + 3];
	snprintf(word, sizeof word, " %.*s ", (int)length, name);
	return strstr(word, "\\u") != NULL || strcasestr(names, word) != NULL;
}

/* Returns the start of the value if a colon follows the end of a name and its quote, and otherwise NULL. */
static const char *value_after(const char *next)
{
	for (int i = 0; i < MAX_QUOTE_BYTES && (*next == '"' || *next == '\'' || !isascii(*next)); i++)
		next++;
	next += strspn(next, SPACES);
	return *next == ':' ? next + 1 + strspn(next + 1, SPACES) : NULL;
}

static void remove_nuls(char *text, size_t length)
{
	char *to = text;
	for (size_t i = 0; i < length; i++)
		if (text[i] != 0)
			*to++ = text[i];
	*to = 0;
}

int restricts_placement(char *text, size_t length)
{
	int is_for_jobs = 1;
	remove_nuls(text, length);
	for (const char *next = text; *next != 0;) {
		const char *name = next;
		size_t size = strspn(name, NAME_CHARACTERS);
		is_for_jobs |= *next == '}';
		next += size == 0 ? 1 : size;
		const char *value = size == 0 || size > MAX_NAME ? NULL : value_after(next);
		if (value == NULL || strncmp(value, "false", 5) == 0 || strncmp(value, "null", 4) == 0)
			continue;
		if (*value == '{' && strchr(":" SPACES, *next) == NULL)
			is_for_jobs = may_be_one_of(name, size, " run batch ");
		else if (is_for_jobs && *value != '{' && may_be_one_of(name, size, " " PLACEMENT_OPTIONS " "))
			return 1;
	}
	return 0;
}

static const char *obstacle_to_jobs(struct owned_file *file)
{
	if (file->bytes != NULL)
		return restricts_placement(file->bytes, file->length) ? "restricts where jobs run" : NULL;
	return file->may_have_text ? "is unreadable or too large, so it may restrict where jobs run" : NULL;
}

int report_ignored(struct owned_file *file, const char *name, const char *advice, int is_quiet)
{
	const char *obstacle = obstacle_to_jobs(file);
	if (obstacle != NULL) {
		fprintf(stderr, "plumpos: %s %s and %s (PLUMP_CONFIG)\n  %s\n", name, file->distrust, obstacle, advice);
		return -1;
	}
	if (!is_quiet)
		fprintf(stderr, "plumpos: %s %s, so it is ignored\n  %s\n", name, file->distrust, advice);
	return 0;
}
