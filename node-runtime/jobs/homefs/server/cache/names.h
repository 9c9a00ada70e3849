/*
 * The names that the host's kernel may have cached, so that the server can tell which of them a change has outdated.
 * Only this module changes a struct name. The arrows are its functions, without their prefix.
 *
 *   none      -- set -----------------------------------------------> leased
 *   leased    -- expire --------------------------------------------> leased briefly
 *   leased    -- drop, when the host removes it --------------------> none
 *   leased    -- displace or note_missing, after a change at home --> displaced
 *   displaced -- set or note_missing with the same text ------------> displaced and superseded
 *   displaced -- drop, when the host has settled it ----------------> none
 *
 * A missing name leads to no node, so it is dropped instead of being expired or displaced.
 */
#ifndef HOMEFS_NAMES_H
#define HOMEFS_NAMES_H

#include "nodes.h"

/* The number of the last displacement. */
extern uint32_t names_serial;

/* Ignores displaced names. */
struct name *name_find(const struct node *parent, const char *text);

/* Returns the newest displaced name with this text, or NULL. */
struct name *name_find_displaced(const struct node *parent, const char *text);

/* Records what the name stands for. Returns NULL if there are too many names, and the host must then not cache it. */
struct name *name_set(struct node *parent, const char *text, struct node *node, enum lease lease);

/* For a name that the host's kernel has removed itself. Does nothing for NULL. */
void name_drop(struct name *name);

/* For a name that has changed behind the host's kernel. */
void name_displace(struct name *name);

/* For a name that the host must look up again before its next use. This frees a missing name. */
void name_expire(struct name *name);

/* For a failed lookup. Returns the name's last record if the kernel may be asking because its lease ended, or NULL. */
const struct name *name_note_missing(struct node *directory, const char *text);

/* Returns the oldest displaced name if the host has settled it with this serial number, or else NULL. */
struct name *names_next_settled(uint32_t serial);

/*
 * For a directory that the host has forgotten. The host may have moved a child out of it while a task was in that
 * child. Returns whether the directory must stay until such a name has settled.
 */
int names_keep_directory(struct node *directory);

/* Drops the node's names and the names in it. */
void names_drop_all(struct node *node);

#endif
