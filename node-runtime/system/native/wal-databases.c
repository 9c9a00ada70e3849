/* Tries each argument, each word in it and each quoted string as a path. Only a file's content decides. */
#define _GNU_SOURCE
#include "wal-databases.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io.h"

/* These limits bound the time that a huge command line takes. */
enum { MAX_ARGS = 256, MAX_TEXT_BYTES = 32 * 1024, MAX_DATABASES = 32 };
/* See "The Database Header" in SQLite's file format. */
enum { MIN_PAGE_BYTES = 512, WRITE_VERSION_OFFSET = 18, WAL_VERSION = 2 };

static const char SEPARATORS[] = " \t\r\n'\"`;|&()<>=,:?";
static const char NAME_CHARACTERS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

struct search {
	struct text *request;
	char **env;
	struct stat found[MAX_DATABASES];
	int count;
};

/* A database consists of whole pages, so most other files are not even opened. */
static int is_in_wal_mode(const char *path, const struct stat *state)
{
	static const char magic[] = "SQLite format 3";
	char header[WRITE_VERSION_OFFSET + 1];
	if (!S_ISREG(state->st_mode) || state->st_size == 0 || state->st_size % MIN_PAGE_BYTES != 0)
		return 0;
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return 0;
	ssize_t length = read_some(fd, header, sizeof header);
	close(fd);
	return length == sizeof header && memcmp(header, magic, sizeof magic) == 0 &&
	       header[WRITE_VERSION_OFFSET] == WAL_VERSION;
}

static int is_known(const struct search *search, const struct stat *state)
{
	for (int i = 0; i < search->count; i++)
		if (search->found[i].st_dev == state->st_dev && search->found[i].st_ino == state->st_ino)
			return 1;
	return 0;
}

/* Jobs that use different links to one database meet by its real path. Paths in /dev and /proc name descriptors. */
static void try_path(struct search *search, const char *path)
{
	struct stat state;
	char real[PATH_MAX];
	if (*path == '-' || strncmp(path, "/dev/", 5) == 0 || strncmp(path, "/proc/", 6) == 0 ||
	    search->count == MAX_DATABASES || stat(path, &state) < 0)
		return;
	if (is_known(search, &state) || !is_in_wal_mode(path, &state) || realpath(path, real) == NULL)
		return;
	search->found[search->count++] = state;
	text_record(search->request, "database=%s", real);
}

static const char *value_of(char **env, const char *name, size_t length)
{
	for (; env != NULL && *env != NULL; env++)
		if (strncmp(*env, name, length) == 0 && (*env)[length] == '=')
			return *env + length + 1;
	return NULL;
}

/* Returns the value of the `$NAME` or `${NAME}` at `*at`, or NULL, and moves `*at` past it. */
static const char *take_variable(char **env, const char **at)
{
	int has_braces = (*at)[1] == '{';
	const char *name = *at + 1 + has_braces;
	size_t length = strspn(name, NAME_CHARACTERS);
	if (has_braces && name[length] != '}')
		return NULL;
	*at = name + length + has_braces;
	return value_of(env, name, length);
}

/* Expands `~/` and exported variables. A word that depends on anything else is skipped. */
static void try_word(struct search *search, const char *word, size_t length)
{
	char path[PATH_MAX];
	size_t used = 0;
	for (const char *at = word; at < word + length;) {
		const char literal[] = { *at, 0 };
		const char *part = literal;
		if (*at == '$')
			part = take_variable(search->env, &at);
		else if (at++ == word && strncmp(word, "~/", 2) == 0)
			part = value_of(search->env, "HOME", 4);
		if (part == NULL || used + strlen(part) >= sizeof path)
			return;
		used = (size_t)(stpcpy(path + used, part) - path);
	}
	if (used > 0)
		try_path(search, path);
}

/* Quotes can be nested, so each quote character may start a string. */
static void try_words(struct search *search, const char *text, size_t length)
{
	for (const char *at = text; at < text + length;) {
		size_t word = strcspn(at, SEPARATORS);
		const char *closing = *at == '\'' || *at == '"' ? strchr(at + 1, *at) : NULL;
		if (closing != NULL)
			try_word(search, at + 1, (size_t)(closing - at - 1));
		try_word(search, at, word);
		/* In the URL sqlite:///a.db, the path is relative. */
		if (strncmp(at, ":///", 4) == 0)
			try_word(search, at + 4, strcspn(at + 4, SEPARATORS));
		at += word > 0 ? word : 1;
	}
}

void describe_wal_databases(struct text *request, char **program, const char *script, char **env)
{
	struct search search = { .request = request, .env = env };
	size_t budget = MAX_TEXT_BYTES;
	for (int i = 1; i < MAX_ARGS && program[i] != NULL; i++) {
		const char *arg = program[i];
		try_path(&search, *arg == '-' && strchr(arg, '=') != NULL ? strchr(arg, '=') + 1 : arg);
		if (strpbrk(arg, SEPARATORS) == NULL && strpbrk(arg, "$~") == NULL)
			continue;
		size_t length = strnlen(arg, budget);
		try_words(&search, arg, length);
		budget -= length;
	}
	try_words(&search, script, strlen(script));
}
