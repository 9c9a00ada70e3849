/* Implements `shim links`. */
#define _GNU_SOURCE
#include "home-links.h"

#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../init/program.h"

enum { MAX_SKIPPED = 256, JOINED_BYTES = 2 * PATH_MAX };

/* The links that lead into a mount which may hang. */
static char *skipped[MAX_SKIPPED];
static size_t skipped_count;

static int is_below_any(const char *path, char *const *directories, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		size_t length = strlen(directories[i]);
		if (strncmp(path, directories[i], length) == 0 && (path[length] == '/' || path[length] == 0))
			return 1;
	}
	return 0;
}

/* Gives the absolute path that the link names, without looking at that. Returns -1 if the file is no link. */
static int read_target(const char *name, char target[JOINED_BYTES])
{
	char text[PATH_MAX] = "", copy[PATH_MAX], directory[PATH_MAX];
	const char *rest = text;
	snprintf(copy, sizeof copy, "%s", name);
	if (readlink(name, text, sizeof text - 1) < 0 || realpath(dirname(copy), directory) == NULL)
		return -1;
	for (char *slash; strncmp(rest, "../", 3) == 0 && (slash = strrchr(directory, '/')) != NULL; rest += 3)
		*slash = 0;
	snprintf(target, JOINED_BYTES, "%s%s%s", *text == '/' ? "" : directory, *text == '/' ? "" : "/", rest);
	return 0;
}

/* Such as a file in the store of Nix, to which hundreds of links may lead. */
static int is_public(const char *path)
{
	struct stat state;
	return stat(path, &state) == 0 && state.st_uid == 0 && (state.st_mode & S_IROTH) && access(path, W_OK) < 0;
}

static void print_link(const struct spec *spec, const char *name)
{
	char target[JOINED_BYTES], real[PATH_MAX];
	if (read_target(name, target) < 0)
		return;
	if (is_below_any(target, spec->env.at, spec->env.count)) {
		if (skipped_count < MAX_SKIPPED && (skipped[skipped_count] = strdup(name)) != NULL)
			skipped_count++;
	} else if (!is_public(name)) {
		printf("%s%c%s%c%s%c", name, 0, target, 0, realpath(name, real) == NULL ? target : real, 0);
	}
}

/* A home directory that the user cannot enter has nothing that her hosts could read. */
int home_links_print(struct spec *spec, char **args)
{
	char absolute[JOINED_BYTES];
	(void)args;
	if (spec->cwd == NULL || drop_privileges(spec) < 0)
		return 1;
	if (is_below_any(spec->cwd, spec->env.at, spec->env.count) || chdir(spec->cwd) < 0)
		return 0;
	for (size_t i = 0; i < spec->args.count; i++) {
		const char *pattern = spec->args.at[i];
		glob_t found;
		snprintf(absolute, sizeof absolute, "%s/%s", spec->cwd, pattern);
		if (is_below_any(pattern, skipped, skipped_count) ||
		    is_below_any(absolute, spec->env.at, spec->env.count))
			continue;
		if (glob(pattern, GLOB_NOCHECK, NULL, &found) != 0)
			return 1;
		for (size_t k = 0; k < found.gl_pathc; k++)
			print_link(spec, found.gl_pathv[k]);
		globfree(&found);
	}
	return fflush(stdout) != 0;
}
