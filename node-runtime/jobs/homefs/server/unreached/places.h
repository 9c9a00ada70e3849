/* The directories and symbolic links that stand for those of home's mounts that a job does not get. They have no node.
 */
#ifndef HOMEFS_PLACES_H
#define HOMEFS_PLACES_H

#include "../../protocol.h"

struct place {
	/* The target is empty for a directory. */
	char *path, *target;
	struct fuse_attr attributes;
	/* The host has mounted something on it or below it for a job. */
	int is_pinned;
};

/* How much a job learns of a path. */
enum sight {
	/* It is missing, and no job fails for that. Every program looks for services in /run. */
	SIGHT_HIDDEN,
	/* The directory leads to GNOME's shares. It exists while there are any, and looks empty. */
	SIGHT_WAY_TO_SHARES,
	SIGHT_SHOWN,
};

enum sight sight_of(const char *path);
const char *shares_directory(void);

/* Each returns NULL if there is none. */
struct place *place_at(uint64_t id);
struct place *place_named(const char *path, const char *target);

/* Returns the one that exists already, or NULL if there are too many. */
struct place *place_add(const char *path, const char *target);

uint64_t place_id(const struct place *place);

#endif
