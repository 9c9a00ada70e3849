/* Tells which rule a node falls under. */
#ifndef HOMEFS_GRANT_PATHS_H
#define HOMEFS_GRANT_PATHS_H

#include <limits.h>

#include "../../grant.h"
#include "../cache/nodes.h"

enum { PATH_BYTES = 2 * PATH_MAX + NAME_MAX + 2 };

/* Writes the path at which jobs see the node, or the name in it unless that is NULL. `path` has PATH_BYTES. */
char *job_path_of(const struct node *node, const char *name, char *path);

/* Returns the rule for the node, or for the name in it. `as_directory` says that the name stands for a directory. */
enum rule_kind kind_in_grant(const struct node *node, const char *name, const char *path, int as_directory);

int is_readable_in_grant(const struct node *node);

/* Whether it is a directory that jobs cannot list, but must be able to open: the top of a volume, or one above a rule.
 */
int is_only_passable(const struct node *node);

/* A file that home has moved out of a writable directory stays on that directory's mount. */
int has_left_grant(const struct node *node);

/* Whether `fd`, which leads to the node's file by another name, has more rights than the node's own descriptor. */
int has_wider_grant(const struct node *node, int fd, unsigned link_count);

#endif
