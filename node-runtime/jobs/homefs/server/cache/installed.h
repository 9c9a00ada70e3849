/*
 * The directories that the user has declared as installed software. What lies in them counts as system files. A node
 * belongs to one by the names under which the host knows it, so a directory that is made anew stays declared.
 */
#ifndef HOMEFS_INSTALLED_H
#define HOMEFS_INSTALLED_H

#include "nodes.h"

/* Reads a list of `VOLUME/PATH/`, each followed by a NUL, which replaces the last one. Returns 0 or an errno. */
int installed_declare(int fd);

int installed_has_declarations(void);

/* Call it before the node is described, and when it has got another name. It also updates all nodes below it. */
void installed_review(struct node *node);

#endif
