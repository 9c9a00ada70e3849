/* Decides by a file's place, type and mode. Like all of the server, it works in the directory /proc/self/fd. */
#define _GNU_SOURCE
#include "defaults.h"

#include <errno.h>
#include <fnmatch.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "../../subpaths.h"

#define MARK "user.plumpos.job"

enum { LOCATION_BYTES = NAME_MAX + 16, MAX_OPEN_DIRECTORIES = 16 };

/* What follows from the path alone. */
struct standing {
	enum rule_kind kind;
	int is_hidden;
	/* It is directly in the home directory, where only directories are writable. */
	int is_entry;
};

static struct standing standing_of(const char *path)
{
	const struct rule *rule = grant_rule_among(path, rule_count);
	/* A path that is too long for the kernel to name may lie anywhere. */
	if (rule == NULL)
		return (struct standing){ RULE_WRITE, 1, 0 };
	const char *inner = below(path, rule->path);
	switch (rule->kind) {
	case RULE_HOME: {
		int is_hidden = *inner == '.' && strncmp(inner, RESTORED_PREFIX, strlen(RESTORED_PREFIX)) != 0;
		return (struct standing){ RULE_WRITE, is_hidden, is_hidden && strchr(inner, '/') == NULL };
	}
	case RULE_ENTRY:
	case RULE_INSIDE:
		return (struct standing){ RULE_WRITE, 1, rule->kind == RULE_ENTRY && *inner == 0 };
	case RULE_ALL:
	case RULE_ALL_MODES:
		return (struct standing){ RULE_WRITE, 0, 0 };
	default:
		return (struct standing){ rule->kind, rule->kind == RULE_READ, 0 };
	}
}

/* Gives a path to the file, and returns -1 if that is missing. */
static int locate(struct named_file file, char location[LOCATION_BYTES], struct stat *state)
{
	if (file.name == NULL) {
		snprintf(location, LOCATION_BYTES, "%d", file.fd);
		return fstat(file.fd, state);
	}
	snprintf(location, LOCATION_BYTES, "%d/%.*s", file.fd, NAME_MAX, file.name);
	return lstat(location, state);
}

static int is_private(const struct stat *state)
{
	return S_ISREG(state->st_mode) && !(state->st_mode & (S_IRGRP | S_IROTH));
}

static int is_closed_by_mode(const char *location, const struct stat *state)
{
	return rules[0].kind == RULE_ALL && is_private(state) && state->st_size > 0 &&
	       getxattr(location, MARK, NULL, 0) < 0;
}

enum rule_kind defaults_kind_of(struct named_file file, int traits)
{
	char location[LOCATION_BYTES];
	struct stat state;
	struct standing standing = standing_of(file.path);
	if (standing.is_hidden && !(traits & (KNOWN_TO_HOST | AS_DIRECTORY)) &&
	    (locate(file, location, &state) == 0 ? is_closed_by_mode(location, &state) : errno != ENOENT))
		return RULE_CLOSED;
	return standing.is_entry && !(traits & AS_DIRECTORY) ? RULE_READ : standing.kind;
}

int defaults_is_hidden(const char *path)
{
	return standing_of(path).is_hidden;
}

static int visit_closed(const char *location, const struct stat *state, int type, struct FTW *walk)
{
	(void)walk;
	return type == FTW_DNR || type == FTW_NS || is_closed_by_mode(location, state);
}

int defaults_holds_closed_file(struct named_file directory)
{
	char location[LOCATION_BYTES];
	struct stat state;
	return locate(directory, location, &state) < 0 ||
	       nftw(location, visit_closed, MAX_OPEN_DIRECTORIES, FTW_PHYS) != 0;
}

/* Where the attribute cannot be stored, the file is open only to the host that has created it. */
static int visit_to_mark(const char *location, const struct stat *state, int type, struct FTW *walk)
{
	(void)walk;
	if (type != FTW_F || !is_private(state) || setxattr(location, MARK, "", 0, XATTR_CREATE) == 0 ||
	    errno != EACCES)
		return 0;
	/* Even the owner needs the right to write. */
	if (chmod(location, state->st_mode | S_IWUSR) == 0) {
		setxattr(location, MARK, "", 0, XATTR_CREATE);
		chmod(location, state->st_mode);
	}
	return 0;
}

void defaults_mark(struct named_file file)
{
	char location[LOCATION_BYTES];
	struct stat state;
	if (locate(file, location, &state) < 0)
		return;
	if (S_ISDIR(state.st_mode) && file.name != NULL)
		nftw(location, visit_to_mark, MAX_OPEN_DIRECTORIES, FTW_PHYS);
	else
		visit_to_mark(location, &state, FTW_F, NULL);
}

int defaults_is_optional(const char *path)
{
	static const char *const patterns[] = { OPTIONAL_HOME_FILES };
	const char *slash = strrchr(path, '/');
	for (size_t i = 0; slash != NULL && i < sizeof patterns / sizeof patterns[0]; i++)
		if (fnmatch(patterns[i], slash + 1, 0) == 0)
			return 1;
	return 0;
}
