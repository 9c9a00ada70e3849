/* A log has the paths that the kernel reports, which contain no links. A host may have planted one since. */
#define _GNU_SOURCE
#include "places.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../grant.h"
#include "../process.h"

char *joined_path(const char *directory, const char *rest)
{
	char *path;
	if (asprintf(&path, "%s%s%s", directory, *rest == 0 ? "" : "/", rest) < 0)
		die("the undo log does not fit into memory");
	return path;
}

/* The user herself has redirected an output, so it may be anywhere. */
char *place_path(const char *path, int is_output)
{
	const struct rule *rule = grant_is_list() && !is_output ? grant_rule_among(path, rule_count) : NULL;
	char *real;
	if (*path != '/' || (grant_is_list() && !is_output && (rule == NULL || !grant_allows_writing(rule->kind))))
		return NULL;
	if (asprintf(&real, "%s%s", rule == NULL ? "" : rule->source, path + (rule == NULL ? 0 : strlen(rule->path))) <
	    0)
		die("the undo log does not fit into memory");
	return real;
}

int place_open(const char *path, int is_output, struct place *place)
{
	char *real = place_path(path, is_output);
	*place = (struct place){ -1, -1, strrchr(path, '/') };
	errno = EACCES;
	if (real == NULL)
		return -1;
	place->name++;
	place->file = grant_open_itself(real);
	char *slash = strrchr(real, '/');
	slash[slash == real] = 0;
	place->directory = grant_open_exactly(real);
	free(real);
	return place->directory < 0 ? -1 : 0;
}

void place_close(struct place *place)
{
	int error = errno;
	close(place->directory);
	close(place->file);
	errno = error;
}

int place_state(const char *path, int is_output, struct undo_state *state)
{
	struct place place;
	place_open(path, is_output, &place);
	int result = undo_state_at(place.file, "", state);
	place_close(&place);
	return result;
}
