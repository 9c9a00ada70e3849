/*
 * Decides which symbolic links a confined host may make. The user's own programs follow a link with all of her rights,
 * so it must not lead out of her writable directories.
 */
#ifndef HOMEFS_LINKS_H
#define HOMEFS_LINKS_H

/* Whether a link with this target in `directory` would lead out. */
int link_leads_out(const char *directory, const char *target);

/* Whether `name` in `at` is such a link, or holds one, once it is `new_name` in `directory`. */
int move_leads_out(int at, const char *name, const char *directory, const char *new_name);

/* Whether the last name of the path is that of the file which sets the options of the user's commands. */
int is_configuration(const char *path);

#endif
