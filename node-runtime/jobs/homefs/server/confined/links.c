/* Decides which symbolic links a confined host may make. It judges their text, because their targets can change. */
#define _GNU_SOURCE
#include "links.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "grant-paths.h"

enum { MAX_DEPTH = 64 };

int is_configuration(const char *path)
{
	return !grant_is_default() && strcasecmp(strrchr(path, '/') + 1, "plumpos.config.json") == 0;
}

/* An earlier name of a target may be another link, so a protected file is recognised by its last name alone. */
static int may_be_protected(const char *path)
{
	for (int i = 0; i < rule_count; i++)
		if (rules[i].kind == RULE_READ && grant_kind_among(rules[i].path, i) == RULE_WRITE &&
		    strcasecmp(strrchr(rules[i].path, '/'), strrchr(path, '/')) == 0)
			return 1;
	return is_configuration(path);
}

/* Such as the interpreter of a virtual environment. A directory would let further links lead anywhere. */
static int is_fixed_file(const char *path)
{
	struct stat state;
	if (strcmp(path, "/dev/null") == 0)
		return 1;
	return grant_kind_of(path) == RULE_SYSTEM && stat(path, &state) == 0 && S_ISREG(state.st_mode) &&
	       state.st_uid == 0 && state.st_size > 0 && access(path, W_OK) < 0;
}

int link_leads_out(const char *directory, const char *target)
{
	char path[PATH_BYTES];
	size_t length = (size_t)snprintf(path, sizeof path, "%s", *target == '/' ? "" : directory);
	int has_names = *target == '/';
	for (size_t size; *target != 0; target += size + (target[size] == '/')) {
		size = strcspn(target, "/");
		int is_up = size == 2 && strncmp(target, "..", 2) == 0;
		if (size == 0 || (size == 1 && *target == '.'))
			continue;
		/* The name before a `..` could be a link. */
		if ((is_up && has_names) || length + size + 2 > sizeof path)
			return 1;
		while (is_up && length > 0 && path[--length] != '/')
			continue;
		if (!is_up)
			length += (size_t)snprintf(path + length, sizeof path - length, "/%.*s", (int)size, target);
		path[length] = 0;
		has_names |= !is_up;
		if (!is_up && may_be_protected(path))
			return 1;
	}
	return grant_kind_of(path) != RULE_WRITE && !is_fixed_file(path);
}

static int tree_leads_out(int at, const char *name, const char *directory, const char *new_name, int depth)
{
	char text[PATH_BYTES];
	ssize_t length = readlinkat(at, name, text, PATH_MAX);
	if (length > 0) {
		text[length] = 0;
		/* Only a link that climbs has another meaning in another place. */
		return (depth == 0 || strstr(text, "..") != NULL) && link_leads_out(directory, text);
	}
	int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), leads_out = 0;
	if (fd < 0)
		return errno != ENOTDIR && errno != ENOENT;
	DIR *entries = fdopendir(fd);
	if (entries == NULL) {
		close(fd);
		return 1;
	}
	if (depth == MAX_DEPTH || snprintf(text, PATH_MAX, "%s/%s", directory, new_name) >= PATH_MAX)
		leads_out = 1;
	for (const struct dirent *entry; !leads_out && (entry = readdir(entries)) != NULL;)
		if (entry->d_type != DT_REG && strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			leads_out = tree_leads_out(fd, entry->d_name, text, entry->d_name, depth + 1);
	closedir(entries);
	return leads_out;
}

int move_leads_out(int at, const char *name, const char *directory, const char *new_name)
{
	return tree_leads_out(at, name, directory, new_name, 0);
}
