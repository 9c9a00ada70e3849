/* Implements `shim locate` and `shim newer`. */
#define _GNU_SOURCE
#include "search.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "../init/program.h"
#include "identify.h"
#include "recreate.h"

/* The limits for one tree. docs/internals/checkpoints.md states them. */
enum { MAX_DEPTH = 3, MAX_ENTRIES = 100000 };

struct search {
	/* Returns true to end the search. */
	int (*visit)(const struct search *search, const char *path, const struct file_state *file);
	const struct string_list *args;
	struct file_state origin;
	long entries_left;
};

/* A mount point must neither be mounted nor asked, because its server may be silent. */
static int read_entry(const char *directory, const char *name, char path[PATH_MAX], struct file_state *state)
{
	if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strncmp(name, DRAFT_PREFIX, strlen(DRAFT_PREFIX)) == 0)
		return -1;
	if (snprintf(path, PATH_MAX, "%s/%s", strcmp(directory, "/") == 0 ? "" : directory, name) >= PATH_MAX)
		return -1;
	return read_file_state(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | DONT_SYNC, IDENTIFY_MASK, state);
}

/* Visits the regular files. Returns true if a visit has ended the search. */
static int walk(struct search *search, const char *directory, int depth)
{
	char path[PATH_MAX];
	struct file_state state;
	int is_over = 0;
	if (read_file_state(AT_FDCWD, directory, AT_NO_AUTOMOUNT | DONT_SYNC, 0, &state) < 0 ||
	    state.major != search->origin.major || state.minor != search->origin.minor)
		return 0;
	DIR *entries = opendir(directory);
	if (entries == NULL)
		return 0;
	for (struct dirent *entry; !is_over && search->entries_left-- > 0 && (entry = readdir(entries)) != NULL;) {
		if (read_entry(directory, entry->d_name, path, &state) < 0)
			continue;
		if (S_ISREG(state.mode))
			is_over = search->visit(search, path, &state);
		else if (S_ISDIR(state.mode) && depth > 0)
			is_over = walk(search, path, depth - 1);
	}
	closedir(entries);
	return is_over;
}

static int print_if_wanted(const struct search *search, const char *path, const struct file_state *file)
{
	char identity[IDENTITY_BYTES];
	identity_of(path, file, identity);
	for (size_t i = 2; i < search->args->count; i++)
		if (strcmp(identity, search->args->at[i]) == 0)
			return printf("%s%c", path, 0) > 0;
	return 0;
}

static int print_if_newer(const struct search *search, const char *path, const struct file_state *file)
{
	if (file->size > 0 && file->modified.seconds >= strtoll(search->args->at[2], NULL, 10))
		printf("%s%c", path, 0);
	return 0;
}

/* Searches the first argument, and then the trees of the first two. */
static int run(struct spec *spec, struct search search)
{
	if (spec->args.count < 3 || drop_privileges(spec) < 0)
		return 1;
	if (read_file_state(AT_FDCWD, spec->args.at[0], 0, 0, &search.origin) < 0)
		return 0;
	search.args = &spec->args;
	search.entries_left = LONG_MAX;
	int is_over = walk(&search, spec->args.at[0], 0);
	for (size_t i = 0; i < 2 && !is_over; i++) {
		search.entries_left = MAX_ENTRIES;
		is_over = walk(&search, spec->args.at[i], MAX_DEPTH);
	}
	return fflush(stdout) != 0;
}

int search_identity(struct spec *spec, char **args)
{
	(void)args;
	return run(spec, (struct search){ .visit = print_if_wanted });
}

int search_newer(struct spec *spec, char **args)
{
	(void)args;
	return run(spec, (struct search){ .visit = print_if_newer });
}
