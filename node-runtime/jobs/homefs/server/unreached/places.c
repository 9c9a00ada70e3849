/* The directories that stand for those of home's mounts that a job does not get. */
#define _GNU_SOURCE
#include "places.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "../../grant.h"
#include "../../process.h"
#include "../../subpaths.h"

enum { MAX_PLACES = 16384 };

/* Their ids follow those of the nodes. The host may keep one for ever, so none is removed. */
static struct place places[MAX_PLACES];
static unsigned place_count;

const char *shares_directory(void)
{
	static char path[32];
	snprintf(path, sizeof path, "/run/user/%u/gvfs", getuid());
	return path;
}

enum sight sight_of(const char *path)
{
	if (grant_kind_of(path) == RULE_HIDE || below(path, "/proc") || below(path, "/sys") || below(path, "/dev"))
		return SIGHT_HIDDEN;
	if (!below(path, "/run") || below(path, "/run/media") || below(path, shares_directory()))
		return SIGHT_SHOWN;
	return below(shares_directory(), path) ? SIGHT_WAY_TO_SHARES : SIGHT_HIDDEN;
}

struct place *place_at(uint64_t id)
{
	return id >= MAX_NODES && id - MAX_NODES < place_count ? &places[id - MAX_NODES] : NULL;
}

struct place *place_named(const char *path, const char *target)
{
	for (struct place *place = places; place < places + place_count; place++)
		if (strcmp(place->path, path) == 0 && strcmp(place->target, target) == 0)
			return place;
	return NULL;
}

static char *copy_of(const char *text)
{
	return memcpy(allocate(strlen(text) + 1), text, strlen(text));
}

/* A mount may hang, so its top directory has made-up attributes. With the present time, nothing seems up to date. */
struct place *place_add(const char *path, const char *target)
{
	struct place *place = place_named(path, target);
	uint64_t now = (uint64_t)time(NULL);
	if (place != NULL || place_count == MAX_PLACES)
		return place;
	place = &places[place_count++];
	place->path = copy_of(path);
	place->target = copy_of(target);
	place->attributes = (struct fuse_attr){ .ino = place_id(place), .mode = S_IFDIR | 0555, .nlink = 1 };
	place->attributes.atime = place->attributes.mtime = place->attributes.ctime = now;
	return place;
}

uint64_t place_id(const struct place *place)
{
	return MAX_NODES + (uint64_t)(place - places);
}
